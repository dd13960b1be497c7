/** Parses and formats role permissions. */

import { type Bytes, equalBytes, noBytes } from '../../../base/bytes.js';
import { rangeEndOfPrefix } from '../../../base/range-ends.js';
import type { Span } from '../../../client/kv/keys.js';
import { type Permission, PermissionType } from '../../../gen/api.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';
import type { Text } from '../output-text.js';
import type { Session } from '../session.js';

/** The smallest key. As a range end, it means that the range is unbounded. */
const zero: Bytes = Uint8Array.of(0);

export function permissionType(word: string): PermissionType {
  const type = Object.entries(PermissionType).find(([name]) => name === word.toUpperCase())?.[1];
  if (type === undefined) throw badArguments(`invalid permission type: ${word}`);
  return type;
}

/** Reads `<key> [endkey]` with `--prefix` and `--from-key`. */
export function permittedRange(session: Session, [word = '', end]: readonly string[]): Span {
  const [isPrefix, isFrom] = [session.isOn('prefix'), session.isOn('from-key')];
  if (isPrefix && isFrom && (word === '' || end === undefined))
    throw badArguments('--from-key and --prefix flags are mutually exclusive');
  if (word === '') return { key: zero, rangeEnd: isPrefix || isFrom ? zero : noBytes };
  const key = argumentBytes(word);
  if (end === undefined) return { key, rangeEnd: isPrefix ? rangeEndOfPrefix(key) : isFrom ? zero : noBytes };
  if (isPrefix) throw badArguments('unexpected endkey argument with --prefix flag');
  if (isFrom) throw badArguments('unexpected endkey argument with --from-key flag');
  return { key, rangeEnd: argumentBytes(end) };
}

/** Formats a key range as `[a, b)` or `[a, <open ended>`. */
export function rangeText(key: Text, rangeEnd: Bytes): Text {
  return ['[', key, ', ', ...(equalBytes(rangeEnd, zero) ? ['<open ended>'] : [rangeEnd, ')'])];
}

/** Formats a role's read permissions, followed by its write permissions. */
export function permissionLines(permissions: readonly Permission[]): Text {
  const { READ, WRITE, READWRITE } = PermissionType;
  const of = (type: PermissionType) =>
    permissions.filter(({ permType }) => permType === type || permType === READWRITE).map(permissionLine);
  return ['KV Read:\n', ...of(READ), 'KV Write:\n', ...of(WRITE)];
}

function permissionLine({ key, rangeEnd }: Permission): Text {
  if (rangeEnd.length === 0) return ['\t', key, '\n'];
  const isPrefix = key.length > 0 && equalBytes(rangeEndOfPrefix(key), rangeEnd);
  return ['\t', rangeText(key, rangeEnd), isPrefix ? [' (prefix ', key, ')'] : '', '\n'];
}
