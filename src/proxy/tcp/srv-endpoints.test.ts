// Proves: endpoints follow the records of a domain, and those without certificates need a flag.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import type { SrvRecord } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { test } from 'node:test';
import { NameServer } from '../../net/fixtures/name-server.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { SrvEndpoints } from './srv-endpoints.js';

const record = (name: string, priority = 0): SrvRecord => ({ name, port: 2379, priority, weight: 3 });

test('records are followed', async () => {
  const records: Record<string, readonly SrvRecord[]> = {
    '_etcd-client-ssl._tcp.shop.test': [record('a'), record('b')],
    '_etcd-client._tcp.shop.test': [record('plain')],
  };
  await using server = await NameServer.start(records);
  const dns = new Resolver();
  dns.setServers([server.address]);
  const log = new RecordingLogger();
  const options = { domain: 'shop.test', srvName: '', log, dns };
  const places = new SrvEndpoints({ ...options, isInsecure: false });
  const at = (host: string, priority = 0) => ({ host, port: 2379, priority, weight: 3, mustVerify: true });
  deepEqual(await places.lookUp(), [at('a'), at('b')]);
  equal(log.find('failed to validate discovered endpoints')?.error, '"http://plain:2379" is insecure');

  records['_etcd-client-ssl._tcp.shop.test'] = [record('b'), record('a')];
  equal(await places.lookUp(), undefined, 'the order means nothing');
  records['_etcd-client-ssl._tcp.shop.test'] = [record('b', 1), record('c')];
  deepEqual(await places.lookUp(), [at('c'), at('b', 1)]);

  const insecure = await new SrvEndpoints({ ...options, isInsecure: true }).lookUp();
  deepEqual(
    insecure?.map(({ host, mustVerify }) => [host, mustVerify]),
    [
      ['c', false],
      ['b', false],
      ['plain', false],
    ],
  );
  await rejects(
    new SrvEndpoints({ ...options, domain: 'none.test', isInsecure: false }).lookUp(),
    /^Error: dns lookup errors/,
  );
});
