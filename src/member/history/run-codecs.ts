/**
 * The two things that the write history records about a revision, its author and its time, and their encodings. Each is
 * stored once per run: a range of consecutive revisions that share the value.
 */
import { utf8 } from '../../base/bytes.js';
import type { RunCodec } from './run-log.js';

/**
 * The author of deletions that the end of a lease caused. An expiry is proposed in root's name, so the history would
 * otherwise say that root deleted the keys.
 */
export const leaseEnded = Symbol('lease ended');

/** The name of a user, which is empty while authentication is off. */
export type Author = string | typeof leaseEnded;

/** Bounds on when a revision took effect, in milliseconds since 1970. `notBeforeMs` is 0 if it is unknown. */
export interface TimeBounds {
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

/** Writes an author as its position in a list, followed by its name if this record has not listed it yet. */
export function authorCodec(): RunCodec<Author> {
  const authors: Author[] = [leaseEnded, ''];
  return {
    write(to, author) {
      const known = authors.indexOf(author);
      to.varint(known < 0 ? authors.push(author) - 1 : known);
      if (known >= 0 || author === leaseEnded) return;
      const name = utf8(author);
      to.varint(name.length);
      to.raw(name, 0, name.length);
    },
    read(from) {
      const position = from.uint64();
      if (position === authors.length) authors.push(from.string());
      return authors[position] as Author;
    },
  };
}

/**
 * Writes two numbers: the change in `notAfterMs` since the previous run, with its sign in the lowest bit, and then
 * `notAfterMs - notBeforeMs + 1`, or 0 if `notBeforeMs` is unknown.
 */
export function timeCodec(): RunCodec<TimeBounds> {
  let previousMs = 0;
  return {
    write(to, { notBeforeMs, notAfterMs }) {
      const stepMs = notAfterMs - previousMs;
      // A time is too large for V8's small integers. If `varint` got one, V8 would recompile it for doubles, and every
      // message is written with that method. So these numbers go through `uint64`.
      to.uint64(BigInt(2 * Math.abs(stepMs) + Number(stepMs < 0)));
      to.uint64(BigInt(notBeforeMs === 0 ? 0 : notAfterMs - notBeforeMs + 1));
      previousMs = notAfterMs;
    },
    read(from) {
      const [step, width] = [from.uint64(), from.uint64()];
      previousMs += step % 2 === 0 ? step / 2 : (1 - step) / 2;
      return { notBeforeMs: width === 0 ? 0 : previousMs - width + 1, notAfterMs: previousMs };
    },
  };
}
