/** A key range in a request: a single key, or an interval. */
import { type Bytes, compareBytes } from '../../base/bytes.js';
import { endOfKey } from '../../base/keys/range-ends.js';

const smallestKey = Uint8Array.of(0);

export class Span {
  readonly key: Bytes;
  /** As in requests: empty for a single key, and one zero byte for all keys from `key` on. */
  readonly rangeEnd: Bytes;
  /** The exclusive end of the range. Undefined if it is unbounded. */
  readonly end: Bytes | undefined;
  /** A string that uniquely identifies the range. */
  readonly name: string;

  constructor(key: Bytes, rangeEnd: Bytes) {
    this.key = key.length === 0 ? smallestKey : key;
    this.rangeEnd = rangeEnd;
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    this.end = rangeEnd.length === 0 ? endOfKey(this.key) : isOpen ? undefined : rangeEnd;
    this.name = `${this.key.length} ${latin1(this.key)}${latin1(rangeEnd)}`;
  }

  get isOneKey(): boolean {
    return this.rangeEnd.length === 0;
  }

  get isEmpty(): boolean {
    return !isBefore(this.key, this.end);
  }

  overlaps(other: Span): boolean {
    return isBefore(this.key, other.end) && isBefore(other.key, this.end);
  }
}

const isBefore = (key: Bytes, end: Bytes | undefined): boolean => end === undefined || compareBytes(key, end) < 0;

const latin1 = ({ buffer, byteOffset, length }: Bytes): string =>
  Buffer.from(buffer, byteOffset, length).toString('latin1');
