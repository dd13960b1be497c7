// Proves: a range is read completely even if a page of large values exceeds the maximum response size.
import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { type RangeRequest, RangeRequestSortOrder } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { Caller } from '../caller.js';
import { EtcdError } from '../errors.js';
import { pagesOf } from './pages.js';

async function readKeys(pairsPerResponseMax: number): Promise<unknown[]> {
  const unread = [1, 2, 3].map((byte) => ({ key: Uint8Array.of(byte), value: new Uint8Array() }));
  const call = async (_: unknown, { limit }: RangeRequest) => {
    if (Math.min(limit, unread.length) > pairsPerResponseMax)
      throw new EtcdError(grpcCode.resourceExhausted, 'grpc: trying to send message larger than max');
    return { kvs: unread.splice(0, limit), more: unread.length > 0 };
  };
  const keys = [];
  for await (const { kvs } of pagesOf({ call } as unknown as Caller, {}, {}))
    keys.push(...kvs.map(({ key }) => key[0]));
  return keys;
}

test('pages shrink until they fit', async () => deepEqual(await readKeys(1), [1, 2, 3]));

test('a single pair that does not fit is an error', () => rejects(readKeys(0), /larger than max/));

/** Reads three pages from a cluster whose rate refuses some of the calls, which count from 1. */
async function readAtRate(isRejected: (call: number) => boolean, options = {}): Promise<unknown[]> {
  let [calls, pages] = [0, 0];
  const call = async () => {
    if (isRejected(++calls)) throw EtcdError.of('rateExceeded');
    return { kvs: [{ key: Uint8Array.of(++pages), value: new Uint8Array() }], more: pages < 3 };
  };
  const keys = [];
  for await (const { kvs } of pagesOf({ call } as unknown as Caller, {}, options)) keys.push(kvs[0]?.key[0]);
  return keys;
}

test('a listing that has begun slows down to a rate, until its limits end it', async () => {
  deepEqual(await readAtRate((call) => call % 2 === 0), [1, 2, 3]);
  await rejects(
    readAtRate((call) => call === 1),
    /rate limit/,
  );
  await rejects(
    readAtRate((call) => call > 1, { timeoutMs: 1 }),
    /rate limit/,
  );
  await rejects(
    readAtRate((call) => call > 1, { signal: AbortSignal.timeout(1) }),
    { name: 'TimeoutError' },
  );
});

test('a sorted range is refused when it needs a second page', async () => {
  const caller = { call: async () => ({ kvs: [{ key: Uint8Array.of(1) }], more: true }) } as unknown as Caller;
  const pages = pagesOf(caller, { sortOrder: RangeRequestSortOrder.DESCEND }, {});
  await pages.next();
  await rejects(pages.next(), /use list/);
});
