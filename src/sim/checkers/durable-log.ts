/**
 * The log that a member's storage has reported as durable, reconstructed from the batches that it was given. Messages
 * are checked against this log, and `disk-images.ts` checks that the disk really has it.
 */
import { noMember } from '../../base/ids.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { WalBatch } from '../../member/ports/world.js';
import type { HardState } from '../../wire/raftpb/types.js';
import { assert } from './checker.js';

/** What recovery must find in the WAL. By log matching, the last entry implies all earlier ones. */
export interface DurablePrefix {
  readonly hardState: HardState;
  readonly index: number;
  readonly term: number | undefined;
}

export class DurableLog {
  hardState: HardState = { term: 0, vote: noMember, commit: 0 };
  /** The term at each index. Undefined before the snapshot at which the log starts. */
  #terms: (number | undefined)[] = [0];
  #snapshotIndex = 0;
  #inFlight: WalBatch[] = [];

  get lastIndex(): number {
    return this.#terms.length - 1;
  }

  termAt(index: number): number | undefined {
    return this.#terms[index];
  }

  /** The part of the log that must survive a crash. Excludes entries that writes in flight may overwrite. */
  get prefix(): DurablePrefix {
    let index = this.lastIndex;
    for (const { entries, snapshot } of this.#inFlight) {
      index = Math.min(index, (entries[0]?.index ?? Number.POSITIVE_INFINITY) - 1);
      if (snapshot !== undefined && !this.#has(snapshot.metadata)) index = Math.min(index, this.hardState.commit);
    }
    return { hardState: this.hardState, index, term: this.#terms[index] };
  }

  recovered({ snapshot, entries, hardState }: RecoveredLog): void {
    this.hardState = hardState ?? { term: 0, vote: noMember, commit: 0 };
    this.#inFlight = [];
    this.#terms = [];
    this.#snapshotIndex = snapshot.index;
    // Entries without a hard state are left over from a torn first write.
    for (const { index, term } of [snapshot, ...(hardState === undefined ? [] : entries)]) this.#terms[index] = term;
  }

  appended(batch: WalBatch): void {
    this.#inFlight.push(batch);
  }

  persisted(batches: number): void {
    for (const { entries, hardState, snapshot } of this.#inFlight.splice(0, batches)) {
      if (snapshot !== undefined) this.#recordSnapshot(snapshot.metadata);
      if (entries[0] !== undefined) this.#terms.length = entries[0].index;
      for (const { term } of entries) this.#terms.push(term);
      if (hardState !== undefined) this.#setHardState(hardState);
    }
  }

  #has({ index, term }: { readonly index: number; readonly term: number }): boolean {
    return this.#terms[index] === term;
  }

  #recordSnapshot(snapshot: { readonly index: number; readonly term: number }): void {
    const { index, term } = snapshot;
    assert(index >= this.#snapshotIndex, () => `the log records a snapshot at ${index} after ${this.#snapshotIndex}`);
    this.#snapshotIndex = index;
    if (this.#has(snapshot)) return;
    this.#terms = [];
    this.#terms[index] = term;
  }

  #setHardState(next: HardState): void {
    const before = this.hardState;
    assert(isMonotonic(before, next), () => `the log records ${hardStateText(next)} after ${hardStateText(before)}`);
    this.hardState = { ...next };
  }
}

/** Whether neither the term nor the commit index has decreased, and no vote has changed. */
export function isMonotonic(before: HardState, { term, vote, commit }: HardState): boolean {
  const keepsVote = term > before.term || (term === before.term && (before.vote === noMember || vote === before.vote));
  return keepsVote && commit >= before.commit;
}

export const hardStateText = ({ term, vote, commit }: HardState): string =>
  `term ${term}, vote ${vote.toString(16)}, commit ${commit}`;
