/**
 * The interfaces between the store and its observers. The watch hub is notified of each change through
 * `ChangeListener`, and reads the history that a watcher missed through `History`.
 */
import type { Bytes } from '../base/bytes.js';
import type { Pins } from './pins.js';
import type { ValueStore } from './value-store.js';

/** Receives everything that a write transaction changes, in order. */
export interface ChangeListener {
  /**
   * One put or deletion. `value` is the encoded `KeyValue` that was appended to the value store; a tombstone has only
   * the key. `key` and `value` are valid only during the call.
   */
  changed(main: number, sub: number, tombstone: boolean, key: Bytes, value: Bytes): void;
  /** The transaction will continue in a later turn. Reads may run meanwhile, but see none of its changes. */
  suspended(): void;
  /** The transaction has ended. All changes of `main` can now be read, and `main` is the newest revision. */
  committed(main: number): void;
}

/** Tracks the stored size of each live key. */
export interface SizeListener {
  /** Called after the index has been updated. A size of 0 means that the key does not exist. */
  resized(key: Bytes, beforeBytes: number, afterBytes: number): void;
}

/** The part of the store that an observer may use. */
export interface History {
  /** The newest revision. */
  readonly revision: number;
  /** Target of the last requested compaction, -1 if there was none. New readers must not begin below it. */
  readonly compactedRevision: number;
  /** History is intact from this revision on. Older values can be read only from a view of `pins`. */
  readonly keptRevision: number;
  readonly pins: Pins;
  readonly values: ValueStore;
  /** The revision of the key's last change up to `until`; 0 if none is kept. */
  changedAt?(key: Bytes, until: number): number;
  /**
   * The encoded `KeyValue` of `key` as of `revision`, or undefined if the key was not alive then. Valid until the next
   * call to the store.
   */
  valueAt(key: Bytes, revision: number): Bytes | undefined;
}
