/**
 * The state that raft reads back from stable storage.
 *
 * The stored log covers [firstIndex, lastIndex]. It is preceded by a snapshot whose index is at least firstIndex - 1.
 * Raft never writes to storage: `Ready` says what to write, and the application writes it.
 */
import type { ConfState, Entry, HardState, Snapshot } from '../wire/raftpb/types.js';

/** `compacted`: before the start of the log. `unavailable`: beyond its end. */
export type Unreadable = 'compacted' | 'unavailable';

export interface Storage {
  /** `hardState` is undefined if none was ever saved. */
  initialState(): { readonly hardState: HardState | undefined; readonly confState: ConfState };
  /**
   * Returns entries in [low, high), limited to `maxBytes` encoded bytes but with at least one entry. The caller may
   * keep the array but must not change it. The array may be empty while applied entries are being loaded; call
   * `RawNode.resumeAppends` afterwards.
   */
  entries(low: number, high: number, maxBytes: number): readonly Entry[] | Unreadable;
  /**
   * Available for [firstIndex - 1, lastIndex]. The entry before the first one is compacted, but its term is kept for
   * matching.
   */
  term(index: number): number | Unreadable;
  firstIndex(): number;
  lastIndex(): number;
  /** The newest snapshot, or undefined while one is being prepared. Raft asks again later. */
  snapshot(): Snapshot | undefined;
}
