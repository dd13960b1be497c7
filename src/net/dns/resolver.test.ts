// Proves: names are found where Go finds them, and no name that gets no answer delays another.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type NameRecords, NameServer } from '../fixtures/name-server.js';
import { checkRemoteAddress } from '../tls/certificate-hosts.js';
import { type DnsConfig, Hosts, parseResolvConf } from './config.js';
import { addressOf } from './resolver.js';
import { ReverseResolver } from './reverse-resolver.js';
import { SharedLookups } from './shared-lookups.js';
import type { NameSystem } from './system.js';

const never = new Promise<never>(() => {});

/** Timeouts are so long that a test which waits for one fails. */
async function setUp(
  t: TestContext,
  records: NameRecords,
  system: Partial<NameSystem> = {},
  dns: Partial<DnsConfig> = {},
) {
  const server = await NameServer.start(records);
  const leaving = new AbortController();
  t.after(() => {
    leaving.abort();
    return server[Symbol.asyncDispose]();
  });
  const config = { ...parseResolvConf('search svc.test\noptions timeout:3000 attempts:100', ''), ...dns };
  const resolver = new ReverseResolver({
    hosts: () => new Hosts('10.9.9.9 listed.test'),
    dns: () => ({ ...config, servers: [...(dns.servers ?? []), server.address] }),
    order: () => ['files', 'dns'],
    libcOrder: () => 'never',
    getAddrInfo: () => never,
    ...system,
  });
  return { server, resolver, signal: leaving.signal };
}

test('addresses, from the hosts file and from DNS', async (t) => {
  const { server, resolver } = await setUp(t, {
    'a.svc.test': ['FD00::0:1', '10.0.0.1'],
    'xn--bcher-kva.test': ['::2'],
  });
  deepEqual(await resolver.addressesOf('Listed.test.'), ['10.9.9.9']);
  deepEqual(await resolver.addressesOf('LOCALHOST'), ['127.0.0.1', '::1']);
  deepEqual(await resolver.addressesOf('::FFFF:A00:1'), ['10.0.0.1']);
  deepEqual(server.queried, []);
  deepEqual(await resolver.addressesOf('a'), ['10.0.0.1', 'fd00::1']);
  equal(await addressOf(resolver, 'bücher.test'), '::2');
  await rejects(resolver.addressesOf('a.'), {
    message: `lookup a. on ${server.address}: no such host`,
    code: 'ENOTFOUND',
  });
  await rejects(resolver.addressesOf('127.1'), { message: 'lookup 127.1: no such host' });
});

test('DNS before the hosts file', async (t) => {
  const records: Record<string, string[]> = { 'listed.test': ['10.0.0.1'] };
  const { resolver } = await setUp(t, records, { order: () => ['dns', 'files'] });
  equal(await addressOf(resolver, 'listed.test'), '10.0.0.1');
  delete records['listed.test'];
  equal(await addressOf(resolver, 'listed.test'), '10.9.9.9');
});

test('the names of an address', async (t) => {
  const { resolver } = await setUp(t, {
    '1.0.0.10.in-addr.arpa': ['a.test'],
    [`1.${'0.'.repeat(29)}d.f.ip6.arpa`]: ['b.test'],
  });
  const names = await Promise.all(['::ffff:10.0.0.1', 'fd00::1', '10.9.9.9'].map((each) => resolver.namesOf(each)));
  deepEqual(names, [['a.test'], ['b.test'], ['listed.test']]);
});

test('the next server is asked after an error, but not after "no such host"', async (t) => {
  await using first = await NameServer.start({ 'a.test': 'failing', 'c.test': 'failing' });
  const records = { 'a.test': ['10.0.0.1'], 'b.test': ['10.0.0.2'], 'c.test': 'failing' } as const;
  const { resolver } = await setUp(t, records, {}, { servers: [first.address], attempts: 2 });
  equal(await addressOf(resolver, 'a.test'), '10.0.0.1');
  await rejects(addressOf(resolver, 'b.test.'), { message: `lookup b.test. on ${first.address}: no such host` });
  await rejects(addressOf(resolver, 'c.test'), { message: /server misbehaving$/, code: 'EAI_AGAIN' });
});

test('a name without an answer times out', async (t) => {
  const { server, resolver } = await setUp(t, { 'dead.test': 'silent' }, {}, { timeoutMs: 1, attempts: 1 });
  await rejects(addressOf(resolver, 'dead.test.'), { message: `lookup dead.test. on ${server.address}: i/o timeout` });
});

test('names without an answer delay no other', async (t) => {
  const dead = Array.from({ length: 8 }, (_, i) => `dead${i}.test`);
  const records = { ...Object.fromEntries(dead.map((name) => [name, 'silent' as const])), 'a.test': ['10.0.0.1'] };
  const { resolver, signal } = await setUp(t, records);
  for (const name of dead) resolver.addressesOf(name, signal).catch(() => {});
  equal(await addressOf(resolver, 'a.test'), '10.0.0.1');
});

test("a certificate's name counts although the reverse lookup and its other names get no answer", async (t) => {
  const records = { '1.0.0.10.in-addr.arpa': 'silent', 'dead.test': 'silent', 'a.test': ['10.0.0.1'] } as const;
  const { resolver } = await setUp(t, { ...records, '2.0.0.10.in-addr.arpa': ['b.all.test'] });
  const errorOf = (subjectAltName: string, address: string) =>
    checkRemoteAddress({ subjectAltName }, address, resolver);
  equal(await errorOf('DNS:dead.test, DNS:a.test', '::ffff:10.0.0.1'), undefined);
  equal(await errorOf('DNS:dead.test, DNS:*.all.test', '10.0.0.2'), undefined);
  equal(await errorOf('IP Address:0:0:0:0:0:FFFF:A00:3', '10.0.0.3'), undefined);
  equal(await errorOf('DNS:a.test', '10.0.0.2'), 'tls: "10.0.0.2" does not match any of DNSNames ["a.test"]');
  match((await errorOf('DNS:a.test', '10.0.0.3')) ?? '', /\["a.test"\] \(lookup .* no such host\)$/);
  equal(await errorOf('IP Address:10.0.0.1', 'fe80::1%lo'), 'x509: certificate is valid for 10.0.0.1, not fe80::1%lo');
});

test('the C library is asked last for other sources', async (t) => {
  const getAddrInfo = async (name: string) => (name === 'printer.local' ? ['10.0.0.7'] : Promise.reject(new Error()));
  const { server, resolver } = await setUp(t, { 'a.local': ['10.0.0.1'] }, { libcOrder: () => 'last', getAddrInfo });
  deepEqual(
    [await addressOf(resolver, 'a.local'), await addressOf(resolver, 'printer.local')],
    ['10.0.0.1', '10.0.0.7'],
  );
  await rejects(addressOf(resolver, 'b.local'), { message: `lookup b.local on ${server.address}: no such host` });
});

test('where the C library comes first, DNS answers while it is stuck', async (t) => {
  const queried: string[] = [];
  const getAddrInfo = async (name: string) => (queried.push(name) > 1 ? never : ['10.0.0.7']);
  const { resolver } = await setUp(t, { 'a.test': ['10.0.0.1'] }, { libcOrder: () => 'first', getAddrInfo });
  equal(await addressOf(resolver, 'vpn.test'), '10.0.0.7');
  equal(await addressOf(resolver, 'a.test'), '10.0.0.1');
  await rejects(addressOf(resolver, 'a.test', AbortSignal.timeout(1)));
  deepEqual(queried, ['vpn.test', 'a.test']);
});

test('callers share a lookup, which ends after the last has left', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const started: AbortSignal[] = [];
  const lookups = new SharedLookups((_, signal) => {
    started.push(signal);
    return never;
  });
  const join = () => {
    const caller = new AbortController();
    const left = rejects(lookups.get('a', caller.signal), { name: 'AbortError' });
    return () => {
      caller.abort();
      return left;
    };
  };
  const ended = () => started.map(({ aborted }) => aborted);
  await join()();
  t.mock.timers.tick(100);
  const [leave, leaveToo] = [join(), join()];
  await leave();
  t.mock.timers.tick(10_000);
  deepEqual(ended(), [false]);
  await leaveToo();
  t.mock.timers.tick(1000);
  await join()();
  deepEqual(ended(), [true, false]);
});
