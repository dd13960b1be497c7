/**
 * Generates a `DatabaseDump` from a view of the value store. It contains etcd's buckets, sorted by name, and the v2 store
 * if there is one. Each is read twice:
 *
 *     plan   copies the leases and the v2 store; then reads the sizes of all entries, and computes where each page is
 *     next   reads the same entries again, and writes the pages
 *
 * Everything that is stored in etcd's form is copied unchanged. The dump adds what etcd creates at its start and this
 * server does not store: empty buckets, the revision of the auth store and the storage version. It also adds the
 * applied position, because the store records that only when it commits.
 */

import { type Bytes, compareBytes, noBytes, text, uint64Bytes, utf8 } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Budget, type Work } from '../../base/tasks/work.js';
import { type BoltLayout, BoltPlan, BoltWriter, defaultPageBytes } from '../../formats/bolt/bolt-writer.js';
import {
  appliedKey,
  authRevisionKey,
  buckets,
  clusterVersionKey,
  confStateKey,
  type EtcdBucket,
  etcdBuckets,
  storageVersionKey,
  termKey,
  v2TakenKey,
} from '../../mvcc/buckets.js';
import { revisionBytes, writeRevision } from '../../mvcc/revision-bytes.js';
import { scanRecords, scanValues } from '../../mvcc/sliced-scans.js';
import type { ValueStore, ValuesView } from '../../mvcc/value-store.js';
import type { ConfState } from '../../wire/raftpb/types.js';
import type { AppliedPosition } from '../log/recovered-log.js';
import type { DatabaseDump } from '../ports/database-dump.js';
import { encodeConfState } from '../records/conf-state-record.js';
import { CopiedRecords } from './copied-records.js';
import { snapshotKey } from './long-names.js';

/** The cost of visiting an entry, in addition to its bytes. */
const visitCostBytes = 200;
/** The step limit of one `next` call. Enough to fill a chunk with tiny entries, unless most rows are compacted. */
const stepsPerPieceMax = 8;

export interface DumpPosition extends AppliedPosition {
  readonly revision: number;
}

/** Begins a dump of everything that `values` holds now. `at` is the position of that state. */
export function beginDump(values: ValueStore, at: DumpPosition): DatabaseDump {
  return new ValuesDump(values, at);
}

type DumpedBucket = EtcdBucket | typeof buckets.v2;
const dumpedBuckets: readonly DumpedBucket[] = [...etcdBuckets, buckets.v2];
/** The buckets that `plan` copies into `CopiedRecords`, because they may have millions of records. */
const copiedBuckets = [buckets.lease, buckets.v2] as const;
type Copies = { readonly [Name in (typeof copiedBuckets)[number]]: CopiedRecords };

type NamedRecord = readonly [Bytes, Bytes];
/** The records of all other buckets except `key`. There are only a few. */
type SmallBuckets = ReadonlyMap<EtcdBucket, readonly NamedRecord[]>;

interface Sink {
  readonly lengthsOnly?: boolean;
  begin(bucket: Bytes): void;
  revision(main: number, sub: number, tombstone: boolean, value: Bytes): void;
  record(key: Bytes, value: Bytes): void;
}

class ValuesDump implements DatabaseDump {
  readonly index: number;
  readonly term: number;
  readonly revision: number;
  readonly confState: ConfState;
  readonly #view: ValuesView;
  readonly #smallBuckets: SmallBuckets;
  readonly #copies: Copies = { lease: new CopiedRecords(), v2: new CopiedRecords() };
  /** The work budget of the current step, in bytes. */
  readonly #budget = new Budget();
  /** The running generator: first the planning pass, then the writing pass. */
  #work = this.#plan();
  #layout: BoltLayout | undefined;
  #writer: BoltWriter | undefined;
  #hasRevisions = true;
  #isComplete = false;
  #closed = false;
  #abortListener = () => {};

  constructor(values: ValueStore, at: DumpPosition) {
    const view = values.view(() => this.#abortListener());
    this.#view = view;
    this.index = at.index;
    this.term = at.term;
    this.revision = at.revision;
    this.confState = at.confState;
    this.#smallBuckets = readSmallBuckets(view, at);
  }

  get sizeBytes(): number {
    check(this.#layout !== undefined, 'the size of a dump is known only after it is planned');
    return this.#layout.sizeBytes;
  }

  omitRevisions(): void {
    this.#hasRevisions = false;
  }

  plan(bytes: number): boolean {
    return this.#layout !== undefined || this.#step(bytes);
  }

  next(bytes: number): Bytes | undefined {
    check(this.#layout !== undefined && !this.#closed, 'a dump is planned, then read, then closed');
    const writer = this.#writer ?? this.#startWriter(this.#layout, bytes);
    for (let steps = 0; !this.#isComplete && writer.readyBytes === 0; steps++) {
      if (steps === stepsPerPieceMax) return noBytes;
      this.#isComplete = this.#step(bytes);
      if (this.#isComplete) writer.end();
    }
    return writer.take();
  }

  onAborted(listener: () => void): void {
    this.#abortListener = listener;
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#view.close();
  }

  #step(bytes: number): boolean {
    this.#budget.left = bytes;
    return this.#work.next().done === true;
  }

  *#plan(): Work<void> {
    yield* this.#copyRecords();
    const plan = new BoltPlan();
    yield* this.#walk(planSink(plan));
    this.#layout = plan.end();
  }

  /** Copies the records, so that their view need not stay open until a slow client has received the entire dump. */
  *#copyRecords(): Work<void> {
    for (const bucket of copiedBuckets) {
      yield* scanRecords(this.#view, bucket, this.#budget, (key, value) => {
        this.#budget.left -= value.length + visitCostBytes;
        if (bucket === buckets.lease || compareBytes(key, v2TakenKey) !== 0) this.#copies[bucket].add(key, value);
      });
    }
    // Record the index at which the v2 store was dumped. An etcd member that installs this dump keeps the v2 records
    // but never updates them, and may later send them on in its own snapshot. The receiver then finds an applied index
    // above this one, and knows that the records are stale.
    const { v2 } = this.#copies;
    if (v2.end > 0) v2.add(v2TakenKey, uint64Bytes(this.index));
    if (this.#hasRevisions) this.#view.closeRecords();
    else this.#view.close();
  }

  /** Visits all entries. */
  *#walk(sink: Sink): Work<void> {
    const budget = this.#budget;
    const visitCopy = (key: Bytes, value: Bytes) => {
      budget.left -= value.length + visitCostBytes;
      sink.record(key, value);
    };
    for (const bucket of this.#copies.v2.end === 0 ? etcdBuckets : dumpedBuckets) {
      sink.begin(utf8(bucket));
      if (bucket === buckets.lease || bucket === buckets.v2) {
        const copies = this.#copies[bucket];
        for (let at = 0; at < copies.end; at = copies.read(at, visitCopy)) if (budget.left <= 0) yield;
      } else if (bucket !== buckets.key) {
        for (const [key, value] of this.#smallBuckets.get(bucket) ?? []) sink.record(key, value);
      } else if (this.#hasRevisions) {
        const range = { endMain: this.revision + 1, lengthsOnly: sink.lengthsOnly };
        yield* scanValues(this.#view, range, budget, (main, sub, tombstone, value, skippedBytes) => {
          budget.left -= value.length + skippedBytes + visitCostBytes;
          sink.revision(main, sub, tombstone, value);
        });
      }
    }
  }

  #startWriter(layout: BoltLayout, bytes: number): BoltWriter {
    const writer = new BoltWriter(layout, Math.max(1, Math.floor(bytes / defaultPageBytes)) * defaultPageBytes);
    this.#writer = writer;
    this.#work = this.#walk(writerSink(writer));
    return writer;
  }
}

function planSink(plan: BoltPlan): Sink {
  return {
    lengthsOnly: true,
    begin: (bucket) => plan.begin(bucket),
    revision: (_main, _sub, tombstone, value) =>
      plan.count(tombstone ? revisionBytes + 1 : revisionBytes, value.length),
    record: (key, value) => plan.count(key.length, value.length),
  };
}

function writerSink(writer: BoltWriter): Sink {
  const putKey = new Uint8Array(revisionBytes);
  const tombstoneKey = new Uint8Array(revisionBytes + 1);
  return {
    begin: (bucket) => writer.begin(bucket),
    revision(main, sub, tombstone, value) {
      const key = tombstone ? tombstoneKey : putKey;
      writeRevision(key, 0, main, sub, tombstone);
      writer.add(key, value);
    },
    record: (key, value) => writer.add(key, value),
  };
}

function readSmallBuckets(view: ValuesView, at: DumpPosition): SmallBuckets {
  const small = new Map<EtcdBucket, NamedRecord[]>();
  for (const bucket of etcdBuckets) {
    if (bucket === buckets.key || bucket === buckets.lease) continue;
    const records: NamedRecord[] = [];
    view.scanRecords(bucket, (key, value) => records.push([snapshotKey(key.slice()), value.slice()]));
    small.set(bucket, records);
  }
  const meta = small.get(buckets.meta) ?? [];
  set(meta, appliedKey, uint64Bytes(at.index));
  set(meta, termKey, uint64Bytes(at.term));
  set(meta, confStateKey, encodeConfState(at.confState));
  if (find(meta, storageVersionKey) === undefined) {
    const version = storageVersionOf(find(small.get(buckets.cluster) ?? [], utf8(clusterVersionKey)));
    if (version !== undefined) set(meta, storageVersionKey, utf8(version));
  }
  const auth = small.get(buckets.auth) ?? [];
  if (find(auth, authRevisionKey) === undefined) set(auth, authRevisionKey, uint64Bytes(1));
  for (const records of small.values()) records.sort(([a], [b]) => compareBytes(a, b));
  return small;
}

/** The storage version follows the cluster's version. Before 3.6, etcd does not store it. */
function storageVersionOf(clusterVersion: Bytes | undefined): string | undefined {
  const parts = /^(\d+)\.(\d+)\./.exec(clusterVersion === undefined ? '' : text(clusterVersion));
  if (parts === null) return undefined;
  const [major, minor] = [Number(parts[1]), Number(parts[2])];
  return major > 3 || minor >= 6 ? `${major}.${minor}.0` : undefined;
}

function find(records: readonly NamedRecord[], key: Bytes): Bytes | undefined {
  return records.find((record) => compareBytes(record[0], key) === 0)?.[1];
}

function set(records: NamedRecord[], key: Bytes, value: Bytes): void {
  const at = records.findIndex((record) => compareBytes(record[0], key) === 0);
  records.splice(at < 0 ? records.length : at, at < 0 ? 0 : 1, [key, value]);
}
