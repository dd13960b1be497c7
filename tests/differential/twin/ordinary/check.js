/**
 * Compares everything that the two servers hold: hashes, current and earlier key-values, leases with their keys, and
 * the events that watchers receive.
 */
import { utf8 } from '../../../../dist/base/bytes.js';
import { KV, Lease, Maintenance } from '../../../../dist/gen/etcdserverpb/rpc_pb.js';

const zero = Uint8Array.of(0);
const pageKeys = 1000;

/** `place` is the state of the run: its `random`, the newest `revision`, and the last `compacted` revision. */
export async function check(pair, place) {
  // A compaction sooner or later stores the hash of its own revision. This put creates a revision without one.
  const marked = await pair.ask(KV.method.put, { key: utf8('checked') });
  place.revision = Number(marked.header.revision);
  await pair.ask(Maintenance.method.hashKV, { revision: BigInt(place.revision) });
  await compareKeys(pair, 0);
  const earlier = place.compacted + 1 + place.random.below(place.revision - place.compacted);
  await pair.ask(Maintenance.method.hashKV, { revision: BigInt(earlier) });
  await compareKeys(pair, earlier);
  await compareLeases(pair);
  await pair.compareLive(place.revision);
  await pair.compareHistory(earlier, place.revision);
}

/** Compares all key-values at a revision, page by page. 0 is the newest revision. */
async function compareKeys(pair, revision) {
  for (let key = zero; ;) {
    const page = { key, rangeEnd: zero, limit: BigInt(pageKeys), revision: BigInt(revision) };
    const { kvs, more } = await pair.ask(KV.method.range, page);
    if (!more) return;
    key = Buffer.concat([kvs[kvs.length - 1].key, zero]);
  }
}

async function compareLeases(pair) {
  const { leases } = await pair.ask(Lease.method.leaseLeases, {});
  await Promise.all(leases.map(({ ID }) => pair.ask(Lease.method.leaseTimeToLive, { ID, keys: true })));
}
