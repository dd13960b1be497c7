// Proves: a range is read completely even if a page of large values exceeds the maximum response size.
import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { RangeRequest } from '../../gen/api.js';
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
