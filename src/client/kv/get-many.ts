/** Reads any number of named keys in batches, all at one revision. */
import { kvService, type TxnResponse } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { exceedsTxnLimits } from '../errors.js';
import { paced } from '../paced-caller.js';
import { sharedDeadline } from '../time-limit.js';
import { bytesOf, isOneKey, type Key } from './keys.js';
import type { Pair } from './pair.js';
import { type ReadOptions, rangeRequest } from './requests.js';
import type { Space } from './space.js';

/** The result of `getMany`. */
export interface NamedPairs<Value> {
  /** One element for each key, in the order of the keys. It is undefined if that key does not exist. */
  readonly pairs: readonly (Pair<Value> | undefined)[];
  /** The revision at which all keys were read. */
  readonly revision: number;
}

/** The default of `--max-txn-ops`. */
const batchSizeMax = 128;

export async function getMany<Read>(
  caller: Caller,
  space: Space<never, Read>,
  keys: Iterable<Key>,
  options: ReadOptions & CallOptions,
): Promise<NamedPairs<Read>> {
  if (isOneKey(keys as Key) || !(Symbol.iterator in Object(keys)))
    throw new TypeError('getMany takes a list of keys: use get for one key, and list for a range');
  const requests = Array.from(keys, (key) => rangeRequest(space.span(bytesOf(key)), options));
  const remaining = sharedDeadline(options);
  const pairs: (Pair<Read> | undefined)[] = [];
  let { revision = 0 } = options;
  for (let size = batchSizeMax; ;) {
    const batch = requests.slice(pairs.length, pairs.length + size);
    const success = batch.map((request) => ({ requestRange: { ...request, revision } }));
    let response: TxnResponse;
    try {
      // Wait out rate limits after the first batch. Otherwise a long list could never be read.
      response = await (pairs.length === 0 ? caller : paced(caller)).call(kvService.txn, { success }, remaining());
    } catch (cause) {
      if (batch.length <= 1 || !exceedsTxnLimits(cause)) throw cause;
      size = Math.ceil(batch.length / 4);
      continue;
    }
    revision ||= response.header?.revision ?? 0;
    for (const { responseRange } of response.responses) {
      const stored = responseRange?.kvs[0];
      pairs.push(stored && space.pair(stored));
    }
    if (pairs.length >= requests.length) return { pairs, revision };
  }
}
