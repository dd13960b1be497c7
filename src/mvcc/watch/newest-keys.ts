/** Tells whether the newest revision has changed a range. Any number of new watchers share one read of that revision. */
import { type Bytes, compareBytes } from '../../base/bytes.js';
import type { History } from '../changes.js';
import { keyOfValue } from './event-batch.js';

/** A revision with more keys counts as having changed every range. */
const keysMax = 128;

export class NewestKeys {
  readonly #history: History;
  #revision = 0;
  #keys: Bytes[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  /** `end` is exclusive, and undefined if the range has no end. */
  mayTouch(start: Bytes, end: Bytes | undefined): boolean {
    const { revision, values } = this.#history;
    if (revision !== this.#revision) {
      const keys: Bytes[] = [];
      values.scan(
        revision,
        0,
        revision + 1,
        (_main, _sub, _tombstone, value) => keys.push(keyOfValue(value).slice()) <= keysMax,
      );
      [this.#revision, this.#keys] = [revision, keys];
    }
    const isInRange = (key: Bytes) =>
      compareBytes(key, start) >= 0 && (end === undefined || compareBytes(key, end) < 0);
    return this.#keys.length > keysMax || this.#keys.some(isInRange);
  }
}
