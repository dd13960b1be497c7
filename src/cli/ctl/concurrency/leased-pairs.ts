/** Finds the key-value pairs that may be locks or services. It uses only etcd's API, which has no list of either. */
import { type Bytes, noBytes, text } from '../../../base/bytes.js';
import { EtcdError } from '../../../client/errors.js';
import { spanOf } from '../../../client/kv/keys.js';
import { pagesOf } from '../../../client/kv/pages.js';
import { type KeyValue, kvService, leaseService } from '../../../gen/api.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments, withNote } from '../failure.js';
import type { Session } from '../session.js';

const concurrency = 64;

export function prefixOf({ args }: Session, command: string): Bytes {
  if (args.length > 1) throw badArguments(`${command} takes at most one prefix`);
  return argumentBytes(args[0] ?? '');
}

/**
 * Yields all pairs under `prefix` or, without one, the leased pairs whose keys pass `isCandidate`. It returns `maybe`
 * if only the value can tell. Such keys are usually ordinary data, so one per lease and folder is sampled with
 * `isMatch` before the rest are read.
 */
export async function* candidatePairs(
  session: Session,
  prefix: Bytes,
  isCandidate: (key: Bytes, lease: bigint, keysOfLease: number) => boolean | 'maybe',
  isMatch: (pair: KeyValue) => boolean = () => true,
): AsyncGenerator<KeyValue> {
  if (prefix.length > 0) {
    const options = { timeoutMs: session.durationMs('command-timeout') };
    for await (const { kvs } of pagesOf(await session.channel(), spanOf({ prefix }, noBytes), options)) yield* kvs;
    return;
  }
  try {
    const { leases } = await session.call(leaseService.leaseLeases, {});
    const read = async (key: Bytes) => (await session.call(kvService.range, { key })).kvs;
    const found = await inBatches(leases, async ({ ID }) => {
      const attached = (await session.call(leaseService.leaseTimeToLive, { ID, keys: true })).keys;
      const keys: Bytes[] = [];
      const folders = new Map<string, boolean>();
      for (const key of attached) {
        const decision = isCandidate(key, ID, attached.length);
        const folder = decision === 'maybe' ? text(key.subarray(0, key.lastIndexOf(0x2f))) : undefined;
        // If the sampled key was just deleted, `every` is true, so the folder's other keys are still read.
        if (folder !== undefined && !folders.has(folder)) folders.set(folder, (await read(key)).every(isMatch));
        if (folder === undefined ? decision : folders.get(folder)) keys.push(key);
      }
      return keys;
    });
    const keys = found.flat();
    for (let at = 0; at < keys.length; at += concurrency)
      yield* (await Promise.all(keys.slice(at, at + concurrency).map(read))).flat();
  } catch (cause) {
    const isDenied = cause instanceof EtcdError && cause.is('permissionDenied');
    throw isDenied ? withNote(cause, 'Give a prefix that you may read.') : cause;
  }
}

export async function inBatches<T, Result>(items: readonly T[], call: (item: T) => Promise<Result>): Promise<Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += concurrency)
    results.push(...(await Promise.all(items.slice(at, at + concurrency).map(call))));
  return results;
}
