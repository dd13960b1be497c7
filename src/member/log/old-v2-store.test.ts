// Proves: the v2 store of an old etcd, rebuilt from its snapshot and its log, is complete at the member's next start, and
// its requests are not applied a second time.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, uint64Bytes, utf8 } from '../../base/bytes.js';
import { LeaseStore } from '../../lease/store.js';
import { appliedKey, buckets, termKey } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { storeLease } from '../../v2/marker-leases.js';
import { V2Store } from '../../v2/store.js';
import { defaultV2Request, writeV2Request } from '../../wire/messages/v2-request.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import { migrateV2Store, withoutMigratedV2 } from './old-v2-store.js';

const node = (Path: string, index: number, Value: string, Children: object | null = null) => ({
  Path,
  CreatedIndex: index,
  ModifiedIndex: index,
  ExpireTime: '0001-01-01T00:00:00Z',
  Value,
  Children,
});
const keys = node('/1', 0, '', { a: node('/1/a', 5, 'old'), b: node('/1/b', 6, 'old'), c: node('/1/c', 7, 'old') });
const image = utf8(JSON.stringify({ Root: node('/', 0, '', { 1: keys }), CurrentIndex: 7 }));

/** etcd logs a v2 request by itself, with its ID first. */
function oldEntry(index: number, method: string, path: string): Entry {
  const writer = new Writer();
  writeV2Request(writer, { ...defaultV2Request, method, path, value: method === 'PUT' ? utf8('new') : noBytes });
  return { type: entryType.normal, term: 2, index, data: Uint8Array.of(0x08, index, ...writer.copy()) };
}

const entries = [oldEntry(11, 'PUT', '/1/a'), oldEntry(12, 'DELETE', '/1/b'), oldEntry(13, 'PUT', '/1/d')];

/** The old database has applied entry 11. */
function carried(): MemoryValues {
  const values = new MemoryValues();
  values.setRecord(buckets.meta, appliedKey, uint64Bytes(11));
  values.setRecord(buckets.meta, termKey, uint64Bytes(2));
  migrateV2Store(values, { snapData: image, entries }, 13);
  return values;
}

test('a start finds the keys of the snapshot and of the log, with the indexes that clients know', () => {
  const values = carried();
  const leases = new LeaseStore(values, 1);
  leases.load(Number.POSITIVE_INFINITY);
  const store = new V2Store(values);
  while (!store.load(100, { opened: leases.has(storeLease), applied: 11 }));
  equal(store.state, 'open');
  equal(leases.has(storeLease), true, 'a member that lacks the store must be able to notice that');
  deepEqual(
    store
      .namesIn('')
      .toSorted()
      .map((name) => `${name}=${store.valueOf(`/${name}`)}@${store.modifiedIndexOf(`/${name}`)}`),
    ['a=new@8', 'c=old@7', 'd=new@10'],
  );
});

test('the log keeps only the requests that the store lacks', () => {
  const later = oldEntry(14, 'PUT', '/1/e');
  const snapshot = { index: 10, term: 1, confState: undefined };
  const log = withoutMigratedV2({ snapshot, hardState: undefined, entries: [...entries, later] }, carried());
  deepEqual([log.snapshot.index, log.snapshot.term], [11, 2]);
  deepEqual(
    log.entries.map(({ index, data }) => [index, data]),
    [
      [12, noBytes],
      [13, noBytes],
      [14, later.data],
    ],
  );
});

test('a store whose snapshot is lost is not rebuilt from the log alone', () => {
  throws(() => migrateV2Store(new MemoryValues(), { snapData: undefined, entries }, 13), /cannot be read/);
});
