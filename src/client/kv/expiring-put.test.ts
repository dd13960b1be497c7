// Proves: a write that fails after it was applied keeps its keys, and does not pass for a rejection. Rewriting a key
// revokes the leases that it leaves empty, and no others.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { ScriptedServer } from '../fixtures/scripted-server.js';
import { connect, type Etcd, EtcdError, type Interceptor } from '../index.js';

const { etcd, member, access, admin } = await startTestedClient();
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

const hour = { ttlSeconds: 3600 };
const indexes = { all: { by: () => 1 } };
const rewrites: Record<string, (client: Etcd) => Promise<unknown>> = {
  put: async (client) => equal((await client.put('k', '', hour)).previous, undefined),
  update: (client) => client.update('k', () => '', hour),
  stm: (client) => client.stm((stm) => stm.put(client.at('k'), '', hour)),
  txn: (client) => client.txn().then(client.at('k').put('', hour), client.at('other').put('', hour)).commit(),
  indexed: (client) => client.collection<number>('c/', undefined, { indexes }).put('k', 1, hour),
};

/** Closing a client waits for its revocations. */
async function leasesLeftBy(write: (client: Etcd) => Promise<unknown>, clients: number, options = {}) {
  const before = new Set(await admin.leases.list());
  for (let at = 0; at < clients; at++) {
    await using client = connect(member.clientUrl, { ...access, ...options });
    for (let writes = 0; writes < 3; writes++) await write(client);
  }
  return new Set(await admin.leases.list()).difference(before).size;
}

for (const [name, write] of Object.entries(rewrites))
  test(`${name} leaves one lease, whichever clients write the key`, async () => {
    equal(await leasesLeftBy(write, 2, { namespace: `${name}/` }), 1);
  });

test('a client remembers the lease of a key that was deleted, or that it may not read', async () => {
  equal(await leasesLeftBy((client) => client.create('seat', '', hour).then(() => client.delete('seat')), 1), 1);
  let denials = 0;
  const denyReads: Interceptor = (next) => async (call) => {
    if ((call.message as { prevKv?: boolean }).prevKv && ++denials) throw EtcdError.of('permissionDenied');
    return next(call);
  };
  const left = await leasesLeftBy((client) => client.put('blind', '', hour), 1, { interceptors: [denyReads] });
  deepEqual([left, denials], [1, 1]);
});

test("a lease stays if it has another key, or is the program's own", async () => {
  const { id } = await etcd.leases.grant(3600);
  await etcd.put('own', '', { lease: id });
  await etcd.put('shared', '', hour);
  await etcd.put('attached', '', { lease: (await etcd.get('shared'))?.lease });
  await leasesLeftBy((client) => Promise.all(['own', 'shared'].map((key) => client.put(key, '', hour))), 1);
  ok((await etcd.leases.status(id)).remainingSeconds);
  ok(await etcd.get('attached'));
});
