/** Reads a range of any size in pages, all at one revision. */

import type { Bytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import { type KeyValue, kvService, type RangeRequest, type RangeResponse } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { isTooLarge } from '../errors.js';
import { paced } from '../paced-caller.js';
import { parseGlob } from './keys.js';

/** The target size of a page. The number of keys per page adapts to the size of the values. */
const pageBytesTarget = 1 << 20;
const firstLimit = 128;
const limitMax = 16_384;

/**
 * Reads all pages at the revision of the first. Fails with `compacted` if that revision is compacted meanwhile. With a
 * pattern, a page has only matching keys, whichever server sent it, but its `count` may include others.
 */
export async function* pagesOf(
  caller: Pick<Caller, 'call'>,
  request: Init<RangeRequest>,
  options: CallOptions,
): AsyncGenerator<RangeResponse & { readonly revision: number }> {
  let { key, revision = 0 } = request;
  let limit = firstLimit;
  const glob = request.glob?.length ? parseGlob(request.glob) : undefined;
  // Retry rate-limit errors after the first page. Otherwise restarting readers could starve each other forever.
  for (let reader = caller; ;) {
    let page: RangeResponse;
    try {
      page = await reader.call(kvService.range, { ...request, key, revision, limit }, options);
    } catch (cause) {
      if (limit === 1 || !isTooLarge(cause)) throw cause;
      // The page exceeded the message size limit, so retry with far fewer keys.
      limit = Math.ceil(limit / 64);
      continue;
    }
    revision ||= page.header?.revision ?? 0;
    const kvs = glob && !page.filtered ? page.kvs.filter(({ key }) => glob.matches(key)) : page.kvs;
    yield { ...page, kvs, revision };
    // Each page starts after the last key of the one before, so another order would skip and repeat keys.
    if ((page.more || glob) && request.sortOrder) throw new TypeError('range cannot sort: use list');
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    reader = paced(caller);
    key = successorOf(last.key);
    limit = nextLimit(page.kvs);
  }
}

/** Returns the key's immediate successor in byte order. */
function successorOf(key: Bytes): Bytes {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

function nextLimit(pairs: readonly KeyValue[]): number {
  let bytes = 0;
  for (const { key, value } of pairs) bytes += key.length + value.length;
  const keysPerPage = Math.floor((pairs.length * pageBytesTarget) / Math.max(bytes, 1));
  // Larger values may follow, so pages grow slowly.
  return Math.max(1, Math.min(keysPerPage, pairs.length * 4, limitMax));
}
