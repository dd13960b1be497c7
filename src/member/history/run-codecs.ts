/** The two things that the write history records about a revision, and their encodings. */
import { utf8 } from '../../base/bytes.js';
import type { RunCodec } from './run-log.js';

/** Stands for the user of a revocation. An expiry is proposed in root's name, and must not read as root's deletion. */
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

/** Writes the change of the upper bound, with its sign in the lowest bit, and then the width plus 1, or 0 for none. */
export function timeCodec(): RunCodec<TimeBounds> {
  let previousMs = 0;
  return {
    write(to, { notBeforeMs, notAfterMs }) {
      const stepMs = notAfterMs - previousMs;
      // Times are doubles in V8. Passing one to `varint` would slow that method down for every message.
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
