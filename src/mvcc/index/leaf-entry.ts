/**
 * A view of a key's newest revision, as an entry of a leaf stores it.
 *
 *     word 0      main, low
 *     word 1      main, high 21 bits; sinceMilestone, 10 bits; the top bit: dead (this revision is a tombstone)
 *     word 2      stored bytes
 *     gen. tail   creation revision, low; its 21 high bits and 11 of the version; version, low; newest older record
 *     lease tail  lease
 *     sub tail    sub revision
 *
 * Tails are optional fields. A key has none if it was put once, without a lease, at sub revision 0. A tail is never
 * removed; it is zeroed when unused. `sinceMilestone` is the number of older revisions since the last milestone of the
 * key's history, or slightly more. A dead entry keeps creation revision and version of the generation that it ended,
 * for historical reads.
 */

import { joinHalves } from '../../base/bytes.js';
import { type LeaseId, noLease } from '../../base/ids.js';
import type { KeyState } from '../key-index.js';
import { noRecord, type OlderRevisions } from './older-revisions.js';
import {
  deadBit,
  generationTail,
  leaseTail,
  longTail,
  type SlottedPage,
  subTail,
  tailBytes,
  tailsOf,
} from './slotted-page.js';
import { highBits, highMask, highWord, joinLease, lowWord, splitLease } from './wide-numbers.js';

const absent = -1;
const sinceMilestoneMask = 0x7fe0_0000;

export class LeafEntry {
  #words: Uint32Array = new Uint32Array(0);
  #at = 0;
  /** Start of each tail in words, or `absent`. */
  #generation = absent;
  #lease = absent;
  #sub = absent;
  tails = 0;

  open(page: SlottedPage, entry: number): void {
    const shape = page.shapeOf(entry);
    const tails = tailsOf(shape);
    this.#words = page.chunk.words;
    this.#at = entry >>> 2;
    this.tails = tails;
    this.#generation = absent;
    this.#lease = absent;
    this.#sub = absent;
    if ((tails & ~longTail) === 0) return;
    const start = page.tailsAt(entry, shape);
    // Tails are stored in the order of their bits.
    if (tails & generationTail) this.#generation = start + ((tailBytes[tails & (generationTail - 1)] as number) >>> 2);
    if (tails & leaseTail) this.#lease = start + ((tailBytes[tails & (leaseTail - 1)] as number) >>> 2);
    if (tails & subTail) this.#sub = start + ((tailBytes[tails & (subTail - 1)] as number) >>> 2);
  }

  get main(): number {
    return joinHalves(this.#words[this.#at] as number, (this.#words[this.#at + 1] as number) & highMask);
  }

  get isDead(): boolean {
    return (this.#words[this.#at + 1] as number) >= deadBit;
  }

  get sinceMilestone(): number {
    return ((this.#words[this.#at + 1] as number) & sinceMilestoneMask) >>> highBits;
  }

  set sinceMilestone(value: number) {
    this.#words[this.#at + 1] = ((this.#words[this.#at + 1] as number) & ~sinceMilestoneMask) | (value << highBits);
  }

  get storedBytes(): number {
    return this.#words[this.#at + 2] as number;
  }

  set storedBytes(value: number) {
    this.#words[this.#at + 2] = value;
  }

  get sub(): number {
    return this.#sub === absent ? 0 : (this.#words[this.#sub] as number);
  }

  get create(): number {
    if (this.#generation === absent) return this.main;
    return joinHalves(
      this.#words[this.#generation] as number,
      (this.#words[this.#generation + 1] as number) & highMask,
    );
  }

  get version(): number {
    if (this.#generation === absent) return 1;
    return joinHalves(
      this.#words[this.#generation + 2] as number,
      (this.#words[this.#generation + 1] as number) >>> highBits,
    );
  }

  get lease(): LeaseId {
    if (this.#lease === absent) return noLease;
    const first = this.#words[this.#lease] as number;
    const second = this.#words[this.#lease + 1] as number;
    return first === 0 && second === 0 ? noLease : joinLease(first, second);
  }

  get history(): number {
    return this.#generation === absent ? noRecord : (this.#words[this.#generation + 3] as number);
  }

  set history(record: number) {
    if (this.#generation !== absent) this.#words[this.#generation + 3] = record;
  }

  /** The entry must already have the tails that the values need. */
  setRevision(main: number, sub: number, dead: boolean): void {
    this.#words[this.#at] = lowWord(main);
    const high = highWord(main) | ((this.#words[this.#at + 1] as number) & sinceMilestoneMask);
    this.#words[this.#at + 1] = dead ? high | deadBit : high;
    if (this.#sub !== absent) this.#words[this.#sub] = sub;
  }

  setGeneration(create: number, version: number, history: number): void {
    if (this.#generation === absent) return;
    this.#words[this.#generation] = lowWord(create);
    this.#words[this.#generation + 1] = highWord(create) | (highWord(version) << highBits);
    this.#words[this.#generation + 2] = lowWord(version);
    this.#words[this.#generation + 3] = history;
  }

  setLease(lease: LeaseId): void {
    if (this.#lease === absent) return;
    const split = lease === noLease ? undefined : splitLease(lease);
    this.#words[this.#lease] = split === undefined ? 0 : (split[0] as number);
    this.#words[this.#lease + 1] = split === undefined ? 0 : (split[1] as number);
  }

  /** Fills `into` with this revision. */
  fill(into: KeyState): void {
    into.main = this.main;
    into.sub = this.sub;
    into.create = this.create;
    into.version = this.version;
    into.lease = this.lease;
    into.storedBytes = this.storedBytes;
  }

  /** Fills `into` with the key's state as of `revision`. Returns false when the key was not alive then. */
  fillAt(revision: number, history: OlderRevisions, into: KeyState): boolean {
    if (this.main <= revision) {
      if (this.isDead) return false;
      this.fill(into);
      return true;
    }
    // Walk the history backwards, decrementing the version at each put. Dead entries, tombstones and milestones store
    // the version of the next older put.
    let { create } = this;
    let version = this.isDead ? this.version : this.version - 1;
    for (let record = this.history; record !== noRecord; record = history.older(record)) {
      if (history.isMilestone(record)) {
        record = history.seek(record, revision);
        create = history.create(record);
        version = history.version(record);
        continue;
      }
      const tombstone = history.isTombstone(record);
      if (tombstone) {
        create = history.create(record);
        version = history.version(record);
      }
      if (history.main(record) <= revision) {
        if (tombstone) return false;
        into.main = history.main(record);
        into.sub = history.sub(record);
        into.create = create;
        into.version = version;
        into.lease = history.lease(record);
        into.storedBytes = history.storedBytes(record);
        return true;
      }
      if (!tombstone) version--;
    }
    return false;
  }

  /** The main revision of the last put or tombstone up to `until`, or 0. */
  changedAt(until: number, history: OlderRevisions): number {
    if (this.main <= until) return this.main;
    for (let record = this.history; record !== noRecord; record = history.older(record)) {
      if (history.isMilestone(record)) record = history.seek(record, until);
      else if (history.main(record) <= until) return history.main(record);
    }
    return 0;
  }
}
