/**
 * The interface between the store and its key index: which revisions each key has, and the metadata needed to plan a
 * range. The index holds no values. They are in the value store, under (main, sub).
 *
 * A key's life is a sequence of generations. Each begins with the put that creates the key and ends with a tombstone.
 *
 *     revision     2    5    9   12   14
 *     key "a"     put  put  del  put  put
 *                 [--generation--][-generation-
 */

import type { Bytes } from '../base/bytes.js';
import { type LeaseId, noLease } from '../base/ids.js';

/** One revision of one key in the index. Callers reuse one object, so read it before the next call. */
export class KeyState {
  /** The revision of this change: (main, sub). */
  main = 0;
  sub = 0;
  /** The main revision at which the generation began. */
  create = 0;
  /** Number of puts in this generation so far, counting from 1. */
  version = 0;
  lease: LeaseId = noLease;
  /** Length of the stored `KeyValue`. It gives the length of a response before any value is read. */
  storedBytes = 0;
}

/** Called for each key of a scan, in order. The arguments are valid only during the call. Return false to stop. */
export type KeyVisitor = (key: Bytes, state: KeyState) => boolean;

/** Called for each revision that a compaction drops. */
export type DroppedVisitor = (main: number, sub: number, tombstone: boolean) => void;

/** Where `KeyIndex.scanSizes` continues: at this key, with its revisions up to `until`. */
export type SizeCursor = { readonly key: Bytes; readonly until: number };
/** `liveBytes` is 0 for a deleted key. A long history is reported in several calls, and only the first has `liveBytes`. */
export type SizeVisitor = (key: Bytes, liveBytes: number, oldRevisions: number, historyBytes: number) => void;

/** The stored size of a tombstone, which holds only the key. */
export const tombstoneBytesOf = (key: Bytes): number => key.length + 2;

/** In all methods, an undefined `end` means "every key from `key` on", and `revision` 0 means "the newest". */
export interface KeyIndex {
  /** Number of live keys at the newest revision. */
  readonly liveKeys: number;
  /** The memory in use, plus the memory that deleting all keys would take. Undefined if it is not known. */
  readonly memoryBytes?: number;
  /** Memory of the index in bytes, including older revisions. */
  readonly sizeBytes: number;

  /** Fills `into` with the newest state of `key`. Returns false when the key is unknown or deleted. */
  find(key: Bytes, into: KeyState): boolean;
  /**
   * Fills `into` with the state of `key` as of `revision`, that is, its newest revision with main <= `revision`.
   * Returns false when the key was not alive then.
   */
  findAt(key: Bytes, revision: number, into: KeyState): boolean;
  /** The main revision of the key's last put or tombstone with main <= `until`; 0 if none is kept. */
  changedAt(key: Bytes, until: number): number;

  /**
   * Records a put at (main, sub) and fills `into` with the new state. If `find` would fail, a generation begins with
   * create = main and version = 1. Otherwise the version increases by one.
   *
   * The stored length may depend on create and version, so the caller sets it with `setStoredBytes` right afterwards.
   * Returns the lease of the replaced put, or `noLease` for a new generation. This saves the store a lookup on each
   * put.
   */
  put(key: Bytes, main: number, sub: number, lease: LeaseId, into: KeyState): LeaseId;
  /** Sets the stored length of the last `put`. */
  setStoredBytes(storedBytes: number): void;
  /** Ends the key's generation at (main, sub). Returns false, without any effect, when the key is not alive. */
  tombstone(key: Bytes, main: number, sub: number): boolean;

  /**
   * Adds a revision while loading, as the value store has it. Revisions arrive in ascending order of (main, sub).
   * `state` is used as scratch space. A tombstone of a key that is not alive is kept, so that the next compaction drops
   * it from the store.
   */
  restore(key: Bytes, state: KeyState, tombstone: boolean): void;

  /**
   * Visits the keys of [key, end) that are alive at `revision`, in key order. The visitor must not change the index.
   * Looks at no more than `keysMax` keys, including dead ones that it cannot skip. If that ends the scan, returns the
   * key to continue from.
   */
  scan(key: Bytes, end: Bytes | undefined, revision: number, visit: KeyVisitor, keysMax?: number): Bytes | undefined;
  /** Counts the keys in [key, end) alive at `revision`: O(log n) at the newest revision, otherwise O(range size). */
  count(key: Bytes, end: Bytes | undefined, revision: number): number;

  /** Reports the sizes of each key before `end`, in order. Returns a cursor after about `revisionsMax` revisions. */
  scanSizes(from: SizeCursor, end: Bytes | undefined, visit: SizeVisitor, revisionsMax: number): SizeCursor | undefined;

  /**
   * Runs one slice of a compaction to `revision`, which handles about `maxKeys` keys and dropped revisions. It starts
   * at the key `from`, or at the first key if `from` is undefined. Returns the key to continue from, or undefined when
   * all keys are done.
   *
   * Each key keeps its newest revision <= `revision` and everything after it. If that newest revision is a tombstone,
   * it is dropped too, unless its main is `revision` itself. `index/compaction.ts` shows an example. Between slices,
   * the index may change at revisions above `revision`.
   */
  compact(revision: number, from: Bytes | undefined, maxKeys: number, dropped: DroppedVisitor): Bytes | undefined;
}
