/**
 * Tells who has written a key in a span of revisions, in bounded memory.
 *
 * The history comes in the order of revisions, while keys are asked for in their own order. So it is read once for each
 * window of keys that fits the memory, which for most prefixes is once.
 */
import type { Bytes } from '../../../base/bytes.js';
import { keyChars } from '../../../diagnosis/locks.js';

/** Who made a write, as seen from the user whose writes are undone. The values are bits. */
export const author = { user: 1, other: 2, unknown: 4 } as const;

export interface PastWrite {
  readonly key: Bytes;
  readonly author: (typeof author)[keyof typeof author];
}

/** Yields all writes of the span to the keys from `key` on. */
export type ReadWrites = (key: Bytes) => AsyncIterable<PastWrite>;

interface KeyWindow {
  readonly start: string;
  /** Exclusive. Undefined if the window reaches the last key. */
  readonly end: string | undefined;
  readonly authors: ReadonlyMap<string, number>;
}

const entryBytes = 100;

export class Authorship {
  readonly #readWrites: ReadWrites;
  readonly #bytesMax: number;
  #window: KeyWindow | undefined;

  constructor(readWrites: ReadWrites, bytesMax = 32 << 20) {
    this.#readWrites = readWrites;
    this.#bytesMax = bytesMax;
  }

  /** Returns the bits of all authors of a key. Ask for keys in ascending order. */
  async of(key: Bytes): Promise<number> {
    const name = keyChars(key);
    if (this.#window === undefined || name < this.#window.start || !isBefore(name, this.#window.end)) {
      this.#window = undefined;
      this.#window = await this.#windowFrom(key);
    }
    // A key that differs has been written, so the history is incomplete if it lacks that write.
    return this.#window.authors.get(name) ?? author.unknown;
  }

  async #windowFrom(first: Bytes): Promise<KeyWindow> {
    const authors = new Map<string, number>();
    let end: string | undefined;
    let bytes = 0;
    for await (const write of this.#readWrites(first)) {
      const name = keyChars(write.key);
      if (!isBefore(name, end)) continue;
      if (!authors.has(name)) bytes += entryBytes + name.length;
      authors.set(name, (authors.get(name) ?? 0) | write.author);
      if (bytes <= this.#bytesMax || authors.size === 1) continue;
      const dropped = [...authors.keys()].sort().slice(authors.size >> 1);
      [end] = dropped;
      for (const each of dropped) {
        authors.delete(each);
        bytes -= entryBytes + each.length;
      }
    }
    return { start: keyChars(first), end, authors };
  }
}

const isBefore = (name: string, end: string | undefined): boolean => end === undefined || name < end;
