/**
 * Turns an action of ordinary use into a call. Optional settings, such as returning the previous key-value, are drawn
 * at random.
 */
import { KV, Lease } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';

const targets = { key: 0, version: 1, create: 2, mod: 3, value: 4 };
const ascending = 1;
const descending = 2;
const equal = 0;
/** The fields that are 0 for a key that does not exist. */
const absences = [
  [0, 'version'],
  [1, 'createRevision'],
  [2, 'modRevision'],
];

const operations = {
  put: ({ key, value, lease }, { random }) => ({ key, value, lease: BigInt(lease), prevKv: random.oneIn(4) }),
  delete: ({ key, end }, { random }) => ({ key, rangeEnd: end, prevKv: random.oneIn(4) }),
  range: ({ key, end, limit, only, order, behind }, { random, revision }) => ({
    key,
    rangeEnd: end,
    limit: BigInt(limit),
    keysOnly: only === 'keys',
    countOnly: only === 'count',
    ...(order && { sortTarget: targets[order.by], sortOrder: order.descending ? descending : ascending }),
    revision: BigInt(behind === undefined ? 0 : Math.max(0, revision - behind)),
    serializable: random.oneIn(4),
  }),
};

const cases = { put: 'requestPut', delete: 'requestDeleteRange', range: 'requestRange' };
const inTxn = (place) => (operation) => ({
  request: { case: cases[operation.kind], value: operations[operation.kind](operation, place) },
});

function compare({ key, version }, { random }) {
  const [target, name] = version === 0 ? random.pick(absences) : absences[0];
  return { result: equal, target, key, targetUnion: { case: name, value: BigInt(version) } };
}

/** Some puts change the value and keep the lease, which only works if the key exists. */
function put(action, place) {
  const ignoreLease = action.lease === 0 && place.random.oneIn(20);
  return { ...operations.put(action, place), ignoreLease };
}

const calls = {
  put: (action, place) => [KV.method.put, put(action, place)],
  delete: (action, place) => [KV.method.deleteRange, operations.delete(action, place)],
  range: (action, place) => [KV.method.range, operations.range(action, place)],
  txn: ({ conditions, success, failure }, place) => [
    KV.method.txn,
    {
      compare: conditions.map((condition) => compare(condition, place)),
      success: success.map(inTxn(place)),
      failure: failure.map(inTxn(place)),
    },
  ],
  grant: ({ lease, ttlSeconds }) => [Lease.method.leaseGrant, { ID: BigInt(lease), TTL: BigInt(ttlSeconds) }],
  keepAlive: ({ lease }) => [Lease.method.leaseKeepAlive, { ID: BigInt(lease) }],
  revoke: ({ lease }) => [Lease.method.leaseRevoke, { ID: BigInt(lease) }],
  compact: ({ behind }, { random, revision }) => [
    KV.method.compact,
    { revision: BigInt(Math.max(0, revision - behind)), physical: random.oneIn(2) },
  ],
};

/** `place` is the state of the run: its `random` and the newest `revision`. */
export function callOf(action, place) {
  return calls[action.kind](action, place);
}
