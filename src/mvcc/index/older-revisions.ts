/**
 * The older revisions of all keys: records of 28 bytes in large chunks. Each record links to the next older one of its
 * key.
 *
 *     word   put                   tombstone                              milestone
 *     0      main, low             main, low                              the previous milestone
 *     1      main, high 21 bits    main, high 21 bits, and the top bit    its level, above 21 bits
 *     2      sub                   sub                                    a milestone further back
 *     3      older record          older record                           the record that it marks
 *     4      stored bytes          creation revision, low                 as for a tombstone, but for
 *     5      lease                 creation 21 bits, version 11           the revision that it marks
 *     6      lease                 version, low
 *
 * A tombstone stores creation revision and last version of the generation that it ends. A put stores neither, because
 * both follow from the next newer record of its generation. Record 0 means "no record". A freed record is reused before
 * new memory is allocated.
 *
 * A long history has a milestone (a skip list node) at every 16th record, so that the number of steps to a revision
 * grows with the logarithm of the length:
 *
 *     newest -> r r r M r r r M r r r M r r r M r r r M r r r     each links to the previous one, and one further back:
 *                     5       4       3       2       1           5 -> 4, 4 -> 3, 3 -> none (it spans 2 and 1), 2 -> 1
 *
 * The skip links follow E. W. Myers, "An applicative random-access stack" (1983): a milestone spans either one earlier
 * milestone, or two that span equally many. A compaction cuts off the end of a history, and clears all links into that
 * part.
 */
import { type Bytes, joinHalves } from '../../base/bytes.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import type { PoolState } from './pages.js';
import { highBits, highMask, highWord, joinLease, lowWord, splitLease } from './wide-numbers.js';

export const recordWords = 7;
export const noRecord = 0;
/** Records between two milestones; a power of two. */
export const milestoneInterval = 16;
const tombstoneBit = 0x8000_0000;

/** 14 MiB. */
const defaultChunkRecordsLog2 = 19;

export class OlderRevisions {
  /** Called before an existing record is changed. */
  beforeChange: ((record: number) => void) | undefined = undefined;
  readonly #chunks: Uint32Array[] = [];
  readonly #shift: number;
  readonly #mask: number;
  #allocated = 1;
  #freeHead = noRecord;
  #freeCount = 0;

  constructor(chunkRecordsLog2 = defaultChunkRecordsLog2) {
    this.#shift = chunkRecordsLog2;
    this.#mask = (1 << chunkRecordsLog2) - 1;
  }

  /** Number of records in use. */
  get used(): number {
    return this.#allocated - 1 - this.#freeCount;
  }

  get sizeBytes(): number {
    return this.#allocated * recordWords * 4;
  }

  addPut(main: number, sub: number, older: number, storedBytes: number, lease: LeaseId): number {
    const record = this.#allocate();
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    words[at] = lowWord(main);
    words[at + 1] = highWord(main);
    words[at + 2] = sub;
    words[at + 3] = older;
    words[at + 4] = storedBytes;
    if (lease === noLease) {
      words[at + 5] = 0;
      words[at + 6] = 0;
    } else {
      const split = splitLease(lease);
      words[at + 5] = split[0] as number;
      words[at + 6] = split[1] as number;
    }
    return record;
  }

  addTombstone(main: number, sub: number, older: number, create: number, version: number): number {
    const record = this.#allocate();
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    words[at] = lowWord(main);
    words[at + 1] = highWord(main) | tombstoneBit;
    words[at + 2] = sub;
    words[at + 3] = older;
    words[at + 4] = lowWord(create);
    words[at + 5] = highWord(create) | (highWord(version) << highBits);
    words[at + 6] = lowWord(version);
    return record;
  }

  /**
   * Adds and returns a milestone for `record`, storing the key's `create` and `version` at that revision. The caller
   * links the next newer record to it.
   */
  addMilestone(record: number, create: number, version: number): number {
    let previous = this.older(record);
    while (previous !== noRecord && !this.isMilestone(previous)) previous = this.older(previous);
    let skipLink = previous;
    let level = 1;
    if (previous !== noRecord) {
      const next = this.#skipLink(previous);
      if (next !== noRecord && this.#level(next) === this.#level(previous)) {
        skipLink = this.#skipLink(next);
        level = this.#level(previous) + 1;
      }
    }
    const milestone = this.#allocate();
    const words = this.#chunkOf(milestone);
    const at = this.#at(milestone);
    words[at] = previous;
    words[at + 1] = level << highBits;
    words[at + 2] = skipLink;
    words[at + 3] = record;
    words[at + 4] = lowWord(create);
    words[at + 5] = highWord(create) | (highWord(version) << highBits);
    words[at + 6] = lowWord(version);
    return milestone;
  }

  isMilestone(record: number): boolean {
    return this.#level(record) > 0;
  }

  /** Skips back from `milestone` to the oldest milestone still newer than `revision`. Stays put if there is none. */
  seek(milestone: number, revision: number): number {
    let at = milestone;
    for (;;) {
      let next = this.#skipLink(at);
      if (!this.#isNewer(next, revision)) {
        next = this.#previous(at);
        if (!this.#isNewer(next, revision)) return at;
      }
      at = next;
    }
  }

  /**
   * Like `seek`, but also clears the links to milestones at or before `revision`, because these are about to be
   * removed. The search passes every milestone with such a link, since the spans of two milestones are either nested or
   * disjoint.
   */
  seekAndUnlink(milestone: number, revision: number): number {
    let at = milestone;
    for (;;) {
      let next = this.#skipLink(at);
      if (!this.#isNewer(next, revision)) {
        this.beforeChange?.(at);
        this.#chunkOf(at)[this.#at(at) + 2] = noRecord;
        next = this.#previous(at);
        if (!this.#isNewer(next, revision)) {
          this.#chunkOf(at)[this.#at(at)] = noRecord;
          return at;
        }
      }
      at = next;
    }
  }

  #isNewer(milestone: number, revision: number): boolean {
    return milestone !== noRecord && this.main(this.older(milestone)) > revision;
  }

  #previous(milestone: number): number {
    return this.#chunkOf(milestone)[this.#at(milestone)] as number;
  }

  #skipLink(milestone: number): number {
    return this.#chunkOf(milestone)[this.#at(milestone) + 2] as number;
  }

  /** 0 if the record is not a milestone. */
  #level(record: number): number {
    return ((this.#chunkOf(record)[this.#at(record) + 1] as number) & ~tombstoneBit) >>> highBits;
  }

  main(record: number): number {
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    return joinHalves(words[at] as number, (words[at + 1] as number) & highMask);
  }

  isTombstone(record: number): boolean {
    return (this.#chunkOf(record)[this.#at(record) + 1] as number) >= tombstoneBit;
  }

  sub(record: number): number {
    return this.#chunkOf(record)[this.#at(record) + 2] as number;
  }

  older(record: number): number {
    return this.#chunkOf(record)[this.#at(record) + 3] as number;
  }

  setOlder(record: number, older: number): void {
    this.beforeChange?.(record);
    this.#chunkOf(record)[this.#at(record) + 3] = older;
  }

  storedBytes(record: number): number {
    return this.#chunkOf(record)[this.#at(record) + 4] as number;
  }

  lease(record: number): LeaseId {
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    const first = words[at + 5] as number;
    const second = words[at + 6] as number;
    return first === 0 && second === 0 ? noLease : joinLease(first, second);
  }

  /** The creation revision of the generation that a tombstone ends, or that a milestone is in. */
  create(record: number): number {
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    return joinHalves(words[at + 4] as number, (words[at + 5] as number) & highMask);
  }

  /** For a tombstone, the version of the last put before it. For a milestone, the version of the put that it marks. */
  version(record: number): number {
    const words = this.#chunkOf(record);
    const at = this.#at(record);
    return joinHalves(words[at + 6] as number, (words[at + 5] as number) >>> highBits);
  }

  free(record: number): void {
    this.setOlder(record, this.#freeHead);
    this.#freeHead = record;
    this.#freeCount++;
  }

  /** Calls `visit` for every free record. */
  eachFree(visit: (record: number) => void): void {
    for (let record = this.#freeHead; record !== noRecord; record = this.older(record)) visit(record);
  }

  /** The allocator's state. */
  get poolState(): PoolState {
    return { allocated: this.#allocated, freeHead: this.#freeHead, freeCount: this.#freeCount };
  }

  /** Restores a saved allocator state and allocates its chunks. The caller then fills them through `bytesOf`. */
  restorePoolState({ allocated, freeHead, freeCount }: PoolState): void {
    this.#allocated = allocated;
    this.#freeHead = freeHead;
    this.#freeCount = freeCount;
    // Record 0 is never used, so a count of 1 needs no memory yet.
    while (allocated > 1 && this.#chunks.length << this.#shift < allocated) this.#addChunk();
  }

  /** The memory of the records [from, to). */
  bytesOf(from: number, to: number): Bytes[] {
    const parts: Bytes[] = [];
    for (let first = from, end = from; first < to; first = end) {
      end = Math.min(to, (first | this.#mask) + 1);
      parts.push(new Uint8Array(this.#chunkOf(first).buffer, 4 * this.#at(first), 4 * recordWords * (end - first)));
    }
    return parts;
  }

  #addChunk(): void {
    this.#chunks.push(new Uint32Array((this.#mask + 1) * recordWords));
  }

  #allocate(): number {
    if (this.#freeHead !== noRecord) {
      const record = this.#freeHead;
      this.beforeChange?.(record);
      this.#freeHead = this.older(record);
      this.#freeCount--;
      return record;
    }
    if (this.#allocated >>> this.#shift >= this.#chunks.length) this.#addChunk();
    return this.#allocated++;
  }

  #chunkOf(record: number): Uint32Array {
    return this.#chunks[record >>> this.#shift] as Uint32Array;
  }

  #at(record: number): number {
    return (record & this.#mask) * recordWords;
  }
}
