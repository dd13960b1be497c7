/** What a mirror copies, and where to. */
import { randomBytes } from 'node:crypto';
import { type Bytes, concatBytes, equalBytes, noBytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type Span, spanOf } from '../../../client/kv/keys.js';
import { kvService, leaseService } from '../../../gen/api.js';

export interface Side {
  readonly cluster: Pick<Caller, 'call'>;
  readonly prefix: Bytes;
}

export interface Route {
  readonly source: Side;
  readonly destination: Side;
}

const probeTtlSeconds = 60;

export const rangeOf = ({ prefix }: Side): Span => spanOf({ prefix }, noBytes);

export const covers = ({ prefix }: Side, key: Bytes): boolean => equalBytes(key.subarray(0, prefix.length), prefix);

export const destinationKey = ({ source, destination }: Route, key: Bytes): Bytes =>
  concatBytes([destination.prefix, key.subarray(source.prefix.length)]);

/** For `catch`: ignores that the user lacks a permission, and rethrows any other error. */
export function ignoreDenial(cause: unknown): undefined {
  if (cause instanceof EtcdError && cause.is('permissionDenied')) return undefined;
  throw cause;
}

/** Whether the mirror would write into the range that it reads. Call this only if both sides have one cluster ID. */
export async function feedsItself(route: Route): Promise<boolean> {
  const { source, destination } = route;
  if (!covers(source, destination.prefix) && !covers(destination, source.prefix)) return false;
  if (!(await isOneCluster(route))) return false;
  // A proxy with `--namespace` shows other keys under the same names, but they are all within the whole key space.
  return source.prefix.length === 0 || destination.prefix.length === 0 || showSameKeys(route);
}

/** Clusters that were started with the same flags have the same ID, so only shared state proves that they are one. */
async function isOneCluster({ source, destination }: Route): Promise<boolean> {
  const ID = (randomBytes(8).readBigUInt64BE() >> 1n) | 1n;
  await destination.cluster.call(leaseService.leaseGrant, { ID, TTL: probeTtlSeconds });
  try {
    // A linearizable read makes the source's member catch up with the grant.
    await source.cluster.call(kvService.range, { ...rangeOf(source), countOnly: true });
    return (await source.cluster.call(leaseService.leaseTimeToLive, { ID })).TTL >= 0;
  } finally {
    await destination.cluster.call(leaseService.leaseRevoke, { ID });
  }
}

/** Compares the first key of the overlap at one revision. Without permission to read it, assumes that it is the same. */
async function showSameKeys({ source, destination }: Route): Promise<boolean> {
  const overlap = rangeOf(covers(source, destination.prefix) ? destination : source);
  const request = { ...overlap, keysOnly: true, limit: 1 };
  const here = await source.cluster.call(kvService.range, request);
  const revision = here.header?.revision ?? 0;
  const there = await destination.cluster.call(kvService.range, { ...request, revision }).catch(ignoreDenial);
  return there === undefined || (here.count === there.count && here.kvs[0]?.modRevision === there.kvs[0]?.modRevision);
}
