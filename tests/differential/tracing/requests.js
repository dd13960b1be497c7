/** The requests whose traces are compared: one for each kind of span, outcome and way to fail. */
import { utf8 } from '../../../dist/base/bytes.js';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Health } from '../../../dist/gen/grpc/health/v1/health_pb.js';
import { Election } from '../../../dist/gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../../dist/gen/v3lockpb/v3lock_pb.js';

const key = utf8('a');
const rangeEnd = utf8('b');
const zeroByte = Uint8Array.of(0);
const lease = 99n;
const noSuchLease = 77n;
const tooLarge = new Uint8Array(1_600_000);

const put = (fields) => ({ request: { case: 'requestPut', value: fields } });
const range = (fields) => ({ request: { case: 'requestRange', value: fields } });
const deletion = (fields) => ({ request: { case: 'requestDeleteRange', value: fields } });
const txn = (fields) => ({ request: { case: 'requestTxn', value: fields } });
const isNew = { key, target: 0, result: 0, targetUnion: { case: 'version', value: 0n } };
const watch = (fields) => ({ requestUnion: { case: 'createRequest', value: fields } });
const unwatch = (watchId) => ({ requestUnion: { case: 'cancelRequest', value: { watchId } } });

const sampled = '00-000000000000000000000000000000ee-00000000000000aa-01';
const traceparent = (value) => ({ headers: [{ name: 'traceparent', value }] });

/** Makes all calls, one after the other. */
export async function callAll(caller) {
  for (const [name, method, fields, options] of calls) await caller.call(name, method, fields, options);
  await caller.stream('renewals', Lease.method.leaseKeepAlive, [{ ID: lease }, { ID: noSuchLease }], 'halfClose');
  await caller.stream('canceled renewals', Lease.method.leaseKeepAlive, [{ ID: lease }], 'cancel');
  const watches = [watch({ key, rangeEnd, prevKv: true }), unwatch(0n), watch({ key, startRevision: 1n })];
  await caller.stream('watches', Watch.method.watch, watches, 'cancel');
  const others = [
    watch({ rangeEnd: zeroByte, progressNotify: true, fragment: true }),
    watch({ key: rangeEnd, rangeEnd: key }),
  ];
  await caller.stream('more watches', Watch.method.watch, others, 'cancel');
  // Once this is answered, the server knows that the last stream was canceled.
  await caller.call('health', Health.method.check, {});
}

const calls = [
  ['put', KV.method.put, { key, value: key }],
  ['put without a key', KV.method.put, { value: key }],
  ['put with an unknown lease', KV.method.put, { key, lease: noSuchLease }],
  ['put that is too large', KV.method.put, { key, value: tooLarge }],
  ['malformed put', KV.method.put, {}, { message: Uint8Array.of(0xff, 0xff) }],
  ['get', KV.method.range, { key }],
  ['range', KV.method.range, { key, rangeEnd, revision: 1n, limit: 5n, countOnly: true, serializable: true }],
  ['keys', KV.method.range, { key, rangeEnd: zeroByte, keysOnly: true }],
  ['range in the future', KV.method.range, { key, revision: 1000n }],
  ['range without a key', KV.method.range, {}],
  ['stream of a range', KV.method.rangeStream, { key, rangeEnd, limit: 3n }],
  ['delete', KV.method.deleteRange, { key, rangeEnd }],
  ['txn', KV.method.txn, { compare: [isNew], success: [put({ key, value: key })], failure: [range({ key })] }],
  ['txn that only reads', KV.method.txn, { success: [range({ key }), range({ key: rangeEnd })] }],
  ['txn that deletes', KV.method.txn, { success: [deletion({ key, rangeEnd }), put({ key: rangeEnd })] }],
  ['nested txn', KV.method.txn, { success: [txn({ success: [put({ key })] })] }],
  ['empty txn', KV.method.txn, {}],
  ['txn with a key twice', KV.method.txn, { success: [put({ key }), put({ key })] }],
  ['compaction', KV.method.compact, { revision: 3n, physical: true }],
  ['compaction of the past', KV.method.compact, { revision: 3n }],
  ['grant', Lease.method.leaseGrant, { TTL: 600n, ID: lease }],
  ['grant again', Lease.method.leaseGrant, { TTL: 600n, ID: lease }],
  ['put with a lease', KV.method.txn, { success: [put({ key, lease })] }],
  ['time to live', Lease.method.leaseTimeToLive, { ID: lease, keys: true }],
  ['leases', Lease.method.leaseLeases, {}],
  ['revocation of nothing', Lease.method.leaseRevoke, { ID: noSuchLease }],
  ['members', Cluster.method.memberList, { linearizable: true }],
  ['status', Maintenance.method.status, {}],
  ['alarm', Maintenance.method.alarm, { action: 1, alarm: 1 }],
  ['put without space', KV.method.put, { key }],
  ['alarms', Maintenance.method.alarm, { action: 0 }],
  ['end of the alarm', Maintenance.method.alarm, { action: 2, alarm: 1 }],
  ['hash', Maintenance.method.hashKV, {}],
  ['snapshot', Maintenance.method.snapshot, {}],
  ['move to a stranger', Maintenance.method.moveLeader, { targetID: 5n }],
  ['user', Auth.method.userAdd, { name: 'ada', options: { noPassword: true } }],
  ['user again', Auth.method.userAdd, { name: 'ada', options: { noPassword: true } }],
  ['login without users', Auth.method.authenticate, { name: 'ada', password: 'p' }],
  ['lock', Lock.method.lock, { name: key, lease }],
  ['unlock', Lock.method.unlock, { key: utf8('a/63') }],
  ['campaign', Election.method.campaign, { name: rangeEnd, lease, value: key }],
  ['unknown method', { parent: KV, name: 'Nope' }, {}, { message: key }],
  [
    'trace with a state',
    KV.method.put,
    { key },
    {
      headers: [
        { name: 'traceparent', value: sampled },
        { name: 'tracestate', value: 'a=b,c=d' },
      ],
    },
  ],
  ['untraced', KV.method.put, { key: utf8('untraced') }, traceparent(sampled.replace(/01$/, '00'))],
  ['own trace', KV.method.put, { key: utf8('own') }, { headers: [] }],
  [
    'own trace, because the header is invalid',
    KV.method.put,
    { key: utf8('invalid') },
    traceparent(sampled.toUpperCase().replace('EE', 'XX')),
  ],
];
