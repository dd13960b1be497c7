// Proves: a write that fails after it was applied keeps its keys, and does not pass for a rejection.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { ScriptedServer } from '../fixtures/scripted-server.js';
import { connect, EtcdError, type Interceptor } from '../index.js';

const { etcd, member, access } = await startTestedClient();
const paths = ['Lease/LeaseGrant', 'Lease/LeaseRevoke', 'KV/Put', 'KV/Txn'].map((name) => `/etcdserverpb.${name}`);

test('a write that exceeds the storage quota has an unknown outcome, and keeps its lease', async () => {
  await using server = await ScriptedServer.start(paths, (path) => (path.includes('KV') ? 'noSpace' : undefined));
  await using client = connect(server.url);
  const isUnknown = (cause: EtcdError) => cause.is('noSpace') && cause.is('outcomeUnknown');
  for (const options of [{}, { ttlSeconds: 60 }]) {
    await rejects(client.put('a', '', options), isUnknown);
    await rejects(client.create('a', '', options), isUnknown);
  }
  await client.leases.grant(60);
  deepEqual(
    server.calls.filter((path) => path.endsWith('Revoke')),
    [],
  );
});

test('a write whose response is too large keeps its lease', async () => {
  const tooLarge = new EtcdError(grpcCode.resourceExhausted, 'grpc: trying to send message larger than max (9 vs. 8)');
  for (const error of [tooLarge, EtcdError.of('responseExceedsMemory')]) {
    const methods: string[] = [];
    const fail: Interceptor = (next) => async (call) => {
      methods.push(call.method);
      const response = await next(call);
      if (call.method === 'Put') throw error;
      return response;
    };
    await using client = connect(member.clientUrl, { ...access, interceptors: [fail] });
    await rejects(client.put('large', error.text, { ttlSeconds: 60 }), /large/);
    await client.get('large');
    ok(!methods.includes('LeaseRevoke'));
    equal((await etcd.get('large'))?.text(), error.text);
  }
});
