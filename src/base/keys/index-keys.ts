/**
 * The keys of a collection's indexes, which the client maintains and the tools invalidate. For `users/`, they are:
 *
 *     users#index/                             the build token
 *     users#index/email                        a mark: exists once that index is built
 *     users#index/email/"ada@example.com"/ada  an entry, with the lease of the record `ada`
 *
 * Marks and entries have an empty value. They lie outside the collection's prefix, because a record may have any key.
 *
 * A tool that writes records cannot compute their entries, so its transaction deletes the marks and the token. A build
 * creates the token if it is missing, and sets its marks only if that token has survived. It then puts the token again,
 * so the token's mod revision tells a tool whether there may be marks that it has not seen.
 */
import { type Bytes, concatBytes, text, utf8 } from '../bytes.js';

export const indexInfix = '#index';
/** Tells a token from another program's key of the same name. It is not JSON, so it is never taken for a record. */
export const tokenValue = 'quorate index';

/** The prefix of a collection's index keys, which is also the key of its build token. */
export const indexPrefixOf = (collection: Bytes): Bytes =>
  concatBytes([collection.subarray(0, -1), utf8(indexInfix), collection.subarray(-1)]);

export const mentionsIndex = (key: Bytes): boolean => text(key).includes(indexInfix);

/** Collections hold JSON, so no index can miss any other value. */
export function mayBeRecord(value: Bytes): boolean {
  // Spares most other values the cost of an exception.
  if (!/^\s*(?:$|[{["\d-]|true|false|null)/.test(text(value.subarray(0, 16)))) return false;
  try {
    JSON.parse(text(value));
    return true;
  } catch {
    return false;
  }
}
