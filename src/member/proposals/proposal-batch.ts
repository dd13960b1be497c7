/**
 * The requests that were proposed since raft last took proposals. Each is encoded only once, as a log entry, into
 * memory that many entries share.
 *
 * As in etcd, they wait here while there is no leader, until one is elected or their clients give up.
 */
import type { RequestField } from '../../apply/request-field.js';
import { type Caller, thisMember } from '../../auth/caller.js';
import { type Bytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Slab } from '../../base/collections/slab.js';
import type { RawNode } from '../../raft/raw-node.js';
import { RequestHeader, raftRequestSize, writeRaftRequest } from '../../wire/messages/raft-request.js';
import { Writer } from '../../wire/proto/writer.js';
import type { RequestIds } from './request-ids.js';

/** Approximate size limit of a message that forwards proposals to the leader. Append messages have the same limit. */
const forwardedBytesMax = 1 << 20;
/**
 * Limit on the entries that a leader gives to raft at once. A single turn stays below it, but entries rejected in
 * earlier turns can accumulate.
 */
const entriesPerOfferMax = 8192;

/**
 * Returns, for each queued entry, whether the leader's reason to propose it has ended, as for a lease granted again.
 */
export type OutdatedCheck = (queued: readonly Bytes[]) => readonly boolean[];

export class ProposalBatch {
  readonly #ids: RequestIds;
  readonly #entryBytesMax: number;
  #entries: Bytes[] = [];
  /** The request ids of the entries, in the same order. */
  #entryIds: number[] = [];
  /** Ids of the requests that only a leader may propose. */
  readonly #leaderOnly = new Set<number>();
  readonly #slab = new Slab();
  readonly #writer = new Writer(0);
  readonly #header = new RequestHeader();
  /** The caller whose user is in the header. */
  #caller = thisMember;
  readonly #span = { bytes: noBytes, start: 0, end: 0 };
  /** The highest request id that has been handed to raft. */
  highestTakenId = -1;

  constructor(ids: RequestIds, entryBytesMax: number) {
    this.#ids = ids;
    this.#entryBytesMax = entryBytesMax;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** The id of the oldest entry, or `Infinity`. All pending proposals with lower ids have left the batch. */
  get firstId(): number {
    return this.#entryIds[0] ?? Number.POSITIVE_INFINITY;
  }

  /** Whether it has requests that only a leader may propose. */
  get hasLeaderOnly(): boolean {
    return this.#leaderOnly.size > 0;
  }

  /** Sets the caller of the requests that are added from now on. */
  set caller(caller: Caller) {
    if (caller === this.#caller) return;
    this.#caller = caller;
    this.#header.setUser(caller.username, caller.authRevision);
  }

  /** Adds a request under `id`. Returns its entry, or undefined if that would be too large. */
  add(id: number, field: RequestField, bytes: Bytes, start: number, end: number): Bytes | undefined {
    const header = this.#header;
    header.idLo = id % 0x1_0000_0000;
    header.idHi = this.#ids.high(id);
    const size = raftRequestSize(field, end - start, header);
    if (size > this.#entryBytesMax) return undefined;
    const entry = this.#slab.allocate(size);
    const writer = this.#writer;
    writer.bytes = entry;
    writer.at = 0;
    const span = this.#span;
    span.bytes = bytes;
    span.start = start;
    span.end = end;
    writeRaftRequest(writer, field, span, header);
    span.bytes = noBytes;
    check(writer.at === size, 'an entry has the size that was computed for it');
    this.#entries.push(entry);
    this.#entryIds.push(id);
    return entry;
  }

  /** Puts entries that were lost in front of the others. */
  requeue(lost: readonly { readonly id: number; readonly entry: Bytes }[]): void {
    this.#entries = lost.map(({ entry }) => entry).concat(this.#entries);
    this.#entryIds = lost.map(({ id }) => id).concat(this.#entryIds);
  }

  /** Marks the request `id`, which was just added, as one that only a leader may propose. */
  markLeaderOnly(id: number): void {
    this.#leaderOnly.add(id);
  }

  /** Returns the ids of the outdated requests among those that only a leader may propose, and clears their marks. */
  takeOutdated(findOutdated: OutdatedCheck): number[] {
    const isOutdated = findOutdated(this.#entries);
    return this.#entryIds.filter((id, at) => isOutdated[at] === true && this.#leaderOnly.delete(id));
  }

  /** Returns the ids of the requests that only a leader may propose, and clears their marks. */
  takeLeaderOnly(): number[] {
    const ids = [...this.#leaderOnly];
    this.#leaderOnly.clear();
    return ids;
  }

  /**
   * Gives the entries to raft. A follower splits them into messages of limited size, because raft forwards them to the
   * leader. Entries that raft rejects stay here. Returns how many it took.
   */
  offer(node: Pick<RawNode, 'propose'>, isLeader: boolean): number {
    if (this.#entries.length === 0) return 0;
    let taken = 0;
    for (let end = this.#chunkEnd(0, isLeader); taken < end; end = this.#chunkEnd(end, isLeader)) {
      const isAll = taken === 0 && end === this.#entries.length;
      if (node.propose(isAll ? this.#entries : this.#entries.slice(taken, end)) !== undefined) break;
      taken = end;
    }
    if (taken > 0) this.highestTakenId = Math.max(this.highestTakenId, this.#entryIds[taken - 1] as number);
    this.#entries = taken === this.#entries.length ? [] : this.#entries.slice(taken);
    this.#entryIds = taken === this.#entryIds.length ? [] : this.#entryIds.slice(taken);
    if (this.#entries.length === 0) this.#leaderOnly.clear();
    return taken;
  }

  /** Returns the queued request ids that are greater than `id`. */
  idsAfter(id: number): readonly number[] {
    return this.#entryIds.slice(this.#entryIds.findLastIndex((each) => each <= id) + 1);
  }

  #chunkEnd(from: number, isLeader: boolean): number {
    const { length } = this.#entries;
    if (isLeader) return Math.min(length, from + entriesPerOfferMax);
    let end = from;
    for (let bytes = 0; end < length && bytes < forwardedBytesMax; end++) bytes += (this.#entries[end] as Bytes).length;
    return end;
  }

  /** Drops the requests that nobody waits for, so that no leader applies them. `isAbandoned` may add requests. */
  drop(isAbandoned: (id: number) => boolean): void {
    const [entries, ids] = [this.#entries, this.#entryIds];
    let kept = 0;
    for (let at = 0; at < ids.length; at++) {
      const id = ids[at] as number;
      if (isAbandoned(id)) continue;
      if (kept < at) {
        entries[kept] = entries[at] as Bytes;
        ids[kept] = id;
      }
      kept++;
    }
    if (kept === ids.length) return;
    entries.length = ids.length = kept;
    if (this.#entries.length === 0) this.#leaderOnly.clear();
  }
}
