/** Checks a database that a client has received: it is complete, and holds the state after exactly one entry. */
import { fromBinary } from '@bufbuild/protobuf';
import { type Bytes, concatBytes, equalBytes, noBytes, uint64Of, utf8 } from '../../base/bytes.js';
import { sha256 } from '../../base/hashes/digest.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { SnapshotResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { KeyValueSchema } from '../../gen/mvccpb/kv_pb.js';
import { appliedKey, buckets } from '../../mvcc/buckets.js';
import { revisionBytes } from '../../mvcc/revision-bytes.js';
import { keyText } from '../../server/fixtures/key-text.js';
import { assert, assertEq } from './checker.js';
import { factLine, kvLine, type Model } from './model.js';

/** `applied` is the member's applied index when the request was sent. */
export function checkSavedSnapshot(model: Model, applied: number, messages: readonly Bytes[]): void {
  const blobs = messages.map((message) => fromBinary(SnapshotResponseSchema, message).blob);
  const bytes = concatBytes(blobs.slice(0, -1));
  const sum = sha256();
  sum.update(bytes);
  assert(equalBytes(sum.digest(), blobs.at(-1) ?? noBytes), () => 'a saved snapshot has a wrong checksum');
  const file = new BoltFile({ sizeBytes: bytes.length, read: (at, length) => bytes.subarray(at, at + length) });
  const index = appliedIndexOf(file);
  assert(index >= applied, () => `a saved snapshot is at entry ${index}, and its member had applied ${applied}`);

  const found = new Map<string, string>();
  for (const rows = file.bucket(utf8(buckets.key)); rows?.next();) {
    const kv = fromBinary(KeyValueSchema, rows.value());
    if (rows.key().length > revisionBytes) found.delete(keyText(kv.key));
    else found.set(keyText(kv.key), kvLine(kv));
  }
  const revision = model.revisionAt(index);
  const latest = new Map(
    model.store.history.filter(({ main }) => main <= revision).map((change) => [change.key, change]),
  );
  const expected = [...latest.values()].filter(({ value }) => value !== undefined).map(factLine);
  assertEq(`the keys of a saved snapshot at entry ${index}`, [...found.values()].sort().join(), expected.sort().join());
}

function appliedIndexOf(file: BoltFile): number {
  for (const meta = file.bucket(utf8(buckets.meta)); meta?.next();)
    if (equalBytes(meta.key(), appliedKey)) return uint64Of(meta.value());
  return 0;
}
