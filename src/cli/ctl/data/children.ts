/**
 * Lists the direct children of a prefix with plain range requests, so it works against etcd too. A folder that extends
 * past the end of a page is counted with a count-only range, and then skipped.
 */
import { type Bytes, compareBytes, equalBytes } from '../../../base/bytes.js';
import { endOfKey, endOfPrefix, rangeEndOfPrefix } from '../../../base/keys/range-ends.js';
import type { Init } from '../../../base/message-table.js';
import type { RangeRequest, RangeResponse } from '../../../gen/api.js';

export interface Child {
  /** A full key, or a folder's prefix including its separator. */
  readonly key: Bytes;
  readonly isFolder: boolean;
  keys: number;
}

export interface Folder {
  readonly prefix: Bytes;
  readonly separator: number;
}

/** Reads a range. All calls must read at the same revision. */
export type ReadRange = (request: Init<RangeRequest>) => Promise<RangeResponse>;

const [limitMin, limitMax] = [32, 8192];

export async function* childrenOf(read: ReadRange, folder: Folder): AsyncGenerator<Child> {
  const { prefix } = folder;
  let [limit, wideningBytes] = [limitMin, 1];
  // etcd counts all keys of a range, whatever the limit. To bound that cost, each request covers only the prefix
  // `window`, the common prefix of the most recent children.
  let window = prefix;
  let previous: Child | undefined;
  for (let from: Bytes | undefined = prefix.length > 0 ? prefix : Uint8Array.of(0); from !== undefined;) {
    const end = endOfPrefix(window);
    const isInWindow = end === undefined || compareBytes(from, end) < 0;
    if (!isInWindow) {
      if (window.length === prefix.length) return;
      window = window.subarray(0, Math.max(prefix.length, window.length - wideningBytes));
      wideningBytes *= 2;
      continue;
    }
    const { kvs, more } = await read({ key: from, rangeEnd: rangeEndOfPrefix(window), limit, keysOnly: true });
    const children = groupChildren(kvs, folder);
    const last = children.at(-1);
    if (more && last?.isFolder)
      last.keys = (await read({ key: last.key, rangeEnd: rangeEndOfPrefix(last.key), countOnly: true })).count;
    yield* children;
    if (!more || last === undefined) from = end;
    else {
      from = last.isFolder ? endOfPrefix(last.key) : endOfKey(last.key);
      const before = children.length > 1 ? children[0] : previous;
      [window, wideningBytes] = [before ? commonPrefix(before.key, last.key) : prefix, 1];
      limit = Math.max(limitMin, Math.min(4 * children.length, limitMax));
    }
    previous = last ?? previous;
  }
}

function groupChildren(pairs: readonly { readonly key: Bytes }[], { prefix, separator }: Folder): Child[] {
  const children: Child[] = [];
  for (const { key } of pairs) {
    // At the top, a leading separator is part of the first name.
    const end = key.indexOf(separator, Math.max(1, prefix.length)) + 1;
    const name = end > 0 ? key.subarray(0, end) : key;
    const last = children.at(-1);
    if (last !== undefined && equalBytes(last.key, name)) last.keys++;
    else children.push({ key: name, isFolder: end > 0, keys: 1 });
  }
  return children;
}

function commonPrefix(first: Bytes, second: Bytes): Bytes {
  const end = first.findIndex((byte, i) => byte !== second[i]);
  return end < 0 ? first : first.subarray(0, end);
}
