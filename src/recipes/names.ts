/**
 * Validates recipe names, and distinguishes a recipe's keys from those of nested names.
 *
 * Names go into keys unchanged, as Go programs and earlier versions expect. So the keys of `jobs/42` lie among those of
 * `jobs`, and a recipe that reads a range must recognize its own keys by their shape.
 */
import type { KeyFilter } from '../base/keys/lock-keys.js';
import { type Namespace, type Pair, retry } from '../client/index.js';

/** A lone surrogate cannot be encoded in UTF-8, so different names could map to the same key. */
const loneSurrogate = /\p{Surrogate}/u;

/**
 * Returns the name, or throws if it cannot be part of a key. Numbers are allowed, because JavaScript programs use them
 * as ids.
 */
export function checkedName(name: string, what: string): string {
  if (typeof name === 'number' || typeof name === 'bigint') return String(name);
  if (typeof name !== 'string')
    throw new TypeError(`${what} must be a string, not ${name === null ? null : typeof name}`);
  if (loneSurrogate.test(name)) throw new TypeError(`${what} must be valid Unicode, not ${JSON.stringify(name)}`);
  return name;
}

export interface Range {
  readonly from: string;
  readonly to: string;
}

/** Returns the range of keys that start with `prefix` and a digit. In ASCII, `:` comes right after `9`. */
export const numericRange = (prefix: string): Range => ({ from: `${prefix}0`, to: `${prefix}:` });

export interface OwnKeysOptions {
  readonly isOwn: KeyFilter;
  readonly limit: number;
  readonly keysOnly?: boolean;
  readonly signal: AbortSignal | undefined;
}

/** Pages with values are small, because each value may be a megabyte in size. */
const pageSizeMax = { keys: 1_024, values: 64 };

/**
 * Returns the first keys in a range that belong to the recipe, skipping all others. This takes one call if nothing is
 * skipped. A watch that starts after `revision` misses nothing.
 */
export async function firstOwnKeys(
  keys: Namespace,
  { from: first, to }: Range,
  { isOwn, limit, keysOnly = false, signal }: OwnKeysOptions,
): Promise<{ readonly pairs: readonly Pair[]; readonly revision: number }> {
  const sizeMax = keysOnly ? pageSizeMax.keys : pageSizeMax.values;
  let from: string | Uint8Array = first;
  let revision: number | undefined;
  for (let size = limit; ; size = Math.min(size * 8, sizeMax)) {
    const range = { from, to };
    const page = await retry(() => keys.list(range, { limit: size, keysOnly, signal }), signal);
    revision ??= page.revision;
    const pairs = page.pairs.filter(({ key }) => isOwn(key)).slice(0, limit);
    const last: Pair | undefined = page.pairs.at(-1);
    if (pairs.length > 0 || !page.more || last === undefined) return { pairs, revision };
    from = Buffer.concat([last.keyBytes, new Uint8Array(1)]);
  }
}
