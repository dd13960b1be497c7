/**
 * The value store on a simulated disk. After a power failure, committed changes are still there, and all others are
 * lost.
 *
 *     changes -> [commit] -> collected while another commit runs -> two disk calls -> durable as a whole -> `done`
 *
 * It keeps the rules of the real value store: commits run one at a time and in order, and each is one atomic unit of
 * values and records. The durable state is the list of all committed changes, which a start applies again.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { crc32c } from '../../base/crc32c.js';
import type { Random } from '../../base/random.js';
import type { Row } from '../../member/repair/revisions.js';
import type { Damage } from '../../member/repair/status.js';
import { buckets } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { ValuesView, ValueVisitor } from '../../mvcc/value-store.js';
import type { DiskFailure } from '../../wire/wal/disk.js';
import type { Fault } from '../faults/faults.js';
import type { CrashMode, SimDisk } from './disk.js';
import { SimSavedIndex } from './saved-index.js';

type Change = (values: MemoryValues) => void;
type Kind = 'value' | 'record' | 'lease' | 'all';

interface Made {
  readonly kind: Kind;
  readonly change: Change;
}

/** Thrown by a read that fails. */
export class SimDamage extends Error {
  override readonly name = 'SimDamage';

  constructor(readonly damage: Damage) {
    super(`${damage.path}: ${damage.error}`);
  }
}

export const valuesDamage = (error: string): Damage => ({ cause: 'values', path: 'values', error });
export const readError: Damage = { ...valuesDamage('EIO'), isReadError: true };

export function rowsOf(values: MemoryValues): Row[] {
  const rows: Row[] = [];
  values.scan(0, 0, Number.POSITIVE_INFINITY, (main, sub, isTombstone, value) => {
    return rows.push({ main, sub, isTombstone, isDropped: false, value }) > 0;
  });
  return rows;
}

/** The content of the disk, which outlives processes. */
export class ValuesImage {
  durable: Change[] = [];
  /** Changes handed to the disk. A crash may keep or lose them. */
  underWay: readonly Made[] = [];
  readonly index = new SimSavedIndex();
  /** A start finds this. */
  isDamaged = false;
  /** A block is the rows of one revision. A `flipped` one still has its checksum, and a `lost` one has not. */
  readonly badBlocks = new Map<number, 'flipped' | 'lost'>();
  /** Reads fail until then, and the next `failingReads` do. */
  readsFailUntilMs = 0;
  failingReads = 0;

  constructor(
    readonly fault: Fault,
    private readonly nowMs = () => 0,
  ) {}

  failsRead(): boolean {
    if (this.failingReads === 0) return this.nowMs() < this.readsFailUntilMs;
    this.failingReads--;
    return true;
  }

  /** The committed values, as they were written. */
  load(): MemoryValues {
    const values = new MemoryValues();
    for (const change of this.durable) change(values);
    return values;
  }

  /** Changes a committed value, with its checksum. The length stays. */
  overwrite(main: number, sub: number, value: Bytes): void {
    this.durable.push((values) => MemoryValues.prototype.get.call(values, main, sub)?.set(value));
  }

  /** The values were set aside. */
  clear(): void {
    this.durable = [];
    this.isDamaged = false;
    this.badBlocks.clear();
    this.index.forget();
  }

  keep(): void {
    const lost = this.fault === 'leasesLost' ? 'lease' : undefined;
    for (const { kind, change } of this.underWay) {
      if (kind === 'all') {
        this.durable = [];
        this.badBlocks.clear();
        this.index.forget();
      }
      if (kind !== lost) this.durable.push(change);
    }
    this.underWay = [];
  }

  crash(random: Random, mode: CrashMode): void {
    const kept = mode === 'keep' || (mode === 'tear' && random.oneIn(2));
    // A torn first commit loses the membership, and the member then fails before its data can be compared.
    const torn = this.fault === 'commitTorn' && this.durable.length > 0;
    if (torn && !kept) this.underWay = this.underWay.slice(0, this.underWay.length / 2);
    else if (this.fault === 'recordsAhead' && !kept)
      this.underWay = this.underWay.filter(({ kind }) => kind === 'record' || kind === 'lease');
    else if (!kept) this.underWay = [];
    this.keep();
  }
}

/**
 * Each member records its own progress in the first of these buckets, and chooses itself when it writes the second. The
 * users of the v2 store check its content.
 */
const unshared: ReadonlySet<string> = new Set([buckets.meta, buckets.v2, buckets.local]);
/** With the fault `commitReportedEarly`, this many commits are held back before any is written. */
const commitsHeldBack = 8;

export class SimValues extends MemoryValues {
  readonly #disk: SimDisk;
  readonly #image: ValuesImage;
  #gathered: Made[] = [];
  #asked: { readonly changes: readonly Made[]; readonly done: () => void }[] = [];
  #committing = false;
  #changed: ((digest: number) => void) | undefined;

  /** `changed` is called with a digest of each change to the state that all members share. */
  constructor(disk: SimDisk, image: ValuesImage, changed?: (digest: number) => void) {
    super();
    this.#disk = disk;
    this.#image = image;
    check(image.underWay.length === 0, 'changes in progress were settled by the crash');
    for (const change of image.durable) change(this);
    this.#gathered = [];
    this.#changed = changed;
  }

  override append(main: number, sub: number, tombstone: boolean, value: Bytes): void {
    super.append(main, sub, tombstone, value);
    this.#changed?.(crc32c(value, 0, value.length, (main * 16 + sub) * 2 + Number(tombstone)));
    const own = super.get(main, sub) as Bytes;
    this.#note('value', (values) => MemoryValues.prototype.append.call(values, main, sub, tombstone, own));
  }

  override get(main: number, sub: number): Bytes | undefined {
    const value = super.get(main, sub);
    if (value !== undefined) this.#read(main);
    return value;
  }

  override scan(main: number, sub: number, endMain: number, visit: ValueVisitor): void {
    super.scan(main, sub, endMain, this.#reading(visit));
  }

  override view(): ValuesView {
    const view = super.view();
    return { ...view, scan: (main, sub, endMain, visit) => view.scan(main, sub, endMain, this.#reading(visit)) };
  }

  #reading(visit: ValueVisitor): ValueVisitor {
    return (main, ...rest) => {
      this.#read(main);
      return visit(main, ...rest);
    };
  }

  #read(main: number): void {
    if (this.#image.failsRead()) throw new SimDamage(readError);
    if (this.#image.badBlocks.has(main)) throw new SimDamage(valuesDamage(`block ${main} is damaged`));
  }

  override drop(main: number, sub: number, tombstone: boolean): void {
    super.drop(main, sub, tombstone);
    this.#note('value', (values) => MemoryValues.prototype.drop.call(values, main, sub, tombstone));
  }

  override setRecord(bucket: string, key: Bytes, value: Bytes): void {
    super.setRecord(bucket, key, value);
    const [ownKey, ownValue] = [key.slice(), value.slice()];
    if (!unshared.has(bucket)) this.#changed?.(crc32c(value, 0, value.length, crc32c(key)));
    this.#note(bucket === buckets.lease ? 'lease' : 'record', (values) =>
      MemoryValues.prototype.setRecord.call(values, bucket, ownKey, ownValue),
    );
  }

  override deleteRecord(bucket: string, key: Bytes): void {
    super.deleteRecord(bucket, key);
    const ownKey = key.slice();
    if (!unshared.has(bucket)) this.#changed?.(crc32c(key) + 1);
    this.#note(bucket === buckets.lease ? 'lease' : 'record', (values) =>
      MemoryValues.prototype.deleteRecord.call(values, bucket, ownKey),
    );
  }

  override commit(done: () => void): void {
    const early = this.#image.fault === 'commitReportedEarly';
    this.#asked.push({ changes: this.#gathered, done: early ? () => {} : done });
    this.#gathered = [];
    if (early) this.#disk.soon(done);
    if (!early || this.#asked.length > commitsHeldBack) this.#next();
  }

  /**
   * Replaces everything with the content of another store, completely or not at all. Calls `done` when that is durable.
   */
  replaceAll(other: MemoryValues, done: () => void): void {
    check(!this.#committing && this.#asked.length === 0, 'no commit is in progress when all values are replaced');
    const image = this.#image;
    this.#gathered = [];
    this.#committing = true;
    image.underWay = [{ kind: 'all', change: (values) => values.replace(other) }];
    const ended = (failure: DiskFailure | undefined) => {
      if (failure !== undefined) throw failure;
      this.#committing = false;
      this.replace(other);
      done();
    };
    this.#disk.later('commit', '/values', ended, () => image.keep());
  }

  replaceAllNow(other: MemoryValues): void {
    this.replace(other);
    this.#image.underWay = [{ kind: 'all', change: (values) => values.replace(other) }];
    this.#image.keep();
  }

  #note(kind: Kind, change: Change): void {
    this.#gathered.push({ kind, change });
  }

  /** Combines all commits requested in the meantime into one. */
  #next(): void {
    if (this.#committing || this.#asked.length === 0) return;
    this.#committing = true;
    const asked = this.#asked;
    this.#asked = [];
    const image = this.#image;
    image.underWay = asked.flatMap(({ changes }) => changes);
    const place = '/values';
    const ended = (failure: DiskFailure | undefined) => {
      if (failure !== undefined) throw failure;
      this.#committing = false;
      for (const { done } of asked) done();
      this.#next();
    };
    const written = (failure: DiskFailure | undefined) => {
      if (failure !== undefined) throw failure;
      this.#disk.later('commit', place, ended, () => image.keep());
    };
    this.#disk.later('writeValues', place, written, () => {});
  }
}
