// Proves: with `ordered`, no answer is older than what was seen before, and only reads that may be old are made again.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Init, Method } from '../base/message-table.js';
import { kvService } from '../gen/api.js';
import { decode, encode } from '../wire/proto/table-codec.js';
import type { Caller } from './caller.js';
import { EtcdError } from './errors.js';
import { OrderedReads } from './ordered-reads.js';

const key = new Uint8Array([1]);

/** Answers with these revisions, one after the other. 0 stands for a member that does not know a wanted revision yet. */
function readsFrom(revisions: number[]) {
  const requested: string[] = [];
  const call = async <Request, Response>(method: Method<Request, Response>, request: Init<Request>) => {
    requested.push(JSON.stringify(request).includes('"serializable":true') ? 'any member' : 'the cluster');
    const revision = revisions.shift();
    if (revision === 0) throw EtcdError.of('futureRevision');
    return decode(method.response, encode(method.response, { header: { revision } } as Init<Response>));
  };
  const reads = new OrderedReads({ call, open: () => Promise.reject(new Error('no streams')) } as unknown as Caller);
  const read = async () => {
    const { header } = await reads.call(kvService.range, { key, serializable: true });
    return header?.revision;
  };
  const readInTxn = async () => {
    const operation = { requestRange: { key, serializable: true } };
    const { header } = await reads.call(kvService.txn, { success: [operation] });
    return header?.revision;
  };
  return { reads, read, readInTxn, requested };
}

test('an answer that is older than the last one is not believed', async () => {
  const { reads, read, readInTxn, requested } = readsFrom([5, 5, 4, 6, 3, 7, 0, 8]);
  await reads.call(kvService.put, { key });
  deepEqual([await read(), await read(), await readInTxn(), await read()], [5, 6, 7, 8]);
  const twice = ['any member', 'the cluster'];
  deepEqual(requested, ['the cluster', 'any member', ...twice, ...twice, ...twice]);
});

test('a cluster that was restored from a backup is believed after one question', async () => {
  const { read, requested } = readsFrom([9, 2, 2, 3]);
  deepEqual([await read(), await read(), await read()], [9, 2, 3]);
  equal(requested.length, 4);
});
