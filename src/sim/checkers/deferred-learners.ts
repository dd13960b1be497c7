/**
 * The one exception to "an entry changes the same on every member". While a joining member replays the entries before
 * its own addition, it may defer the addition of a learner (`past-learners.ts`). It must then make exactly that change
 * together with a later entry.
 */
import { isV2 } from '../../raft/conf-change.js';
import { decodeConfChange } from '../../raft/conf-change-codec.js';
import { confChangeType, type Entry, entryType } from '../../wire/raftpb/types.js';

export class DeferredLearners {
  /** By learner: the digest of its addition on the other members. */
  readonly #digests = new Map<bigint, number>();

  has(id: bigint): boolean {
    return this.#digests.has(id);
  }

  /** Whether a deferral explains why `entry` changed something else on this member than on the others. */
  explain(entry: Entry, { found, expected }: Record<'found' | 'expected', number>, isBeforeJoin: boolean): boolean {
    const change = entry.type === entryType.normal ? undefined : decodeConfChange(entry);
    const addsLearner = change !== undefined && !isV2(change) && change.type === confChangeType.addLearnerNode;
    if (addsLearner && isBeforeJoin && found === 0) {
      this.#digests.set(change.nodeId, expected);
      return true;
    }
    const [id] = [...this.#digests].find(([, digest]) => (expected + digest) >>> 0 === found) ?? [];
    return id !== undefined && this.#digests.delete(id);
  }

  /** A snapshot has replaced the membership. */
  clear(): void {
    this.#digests.clear();
  }
}
