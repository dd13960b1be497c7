/**
 * Detects a mirror that writes into its own source. `claim.ts` detects a loop through other mirrors.
 *
 * A proxy with `--namespace` renames keys, so behind a proxy, prefixes alone prove nothing. If both sides show the same
 * keys, the loop is known before the first write. Otherwise, that write shows it.
 */
import { randomBytes } from 'node:crypto';
import { equalBytes, noBytes } from '../../../base/bytes.js';
import { EtcdError } from '../../../client/errors.js';
import { clusterService, kvService, leaseService } from '../../../gen/api.js';
import { badArguments } from '../failure.js';
import { countKeys, covers, ignoreDenial, type Route, rangeOf, type Side } from './route.js';
import { observeClusters } from './start.js';

const probeTtlSeconds = 60;

export interface ClusterIds {
  readonly from: string;
  readonly to: string;
}

/** Throws if the destination lies in the source. Returns the clusters' IDs, unless a proxy may rename their keys. */
export async function rejectFeedback(route: Route): Promise<ClusterIds | undefined> {
  const { source, destination } = await observeClusters(route);
  const isDirect = (await isMember(route.source)) && (await isMember(route.destination));
  const overlaps = covers(route.source, route.destination.prefix) || covers(route.destination, route.source.prefix);
  const mayLoop = overlaps && source.clusterId === destination.clusterId && (await isOneCluster(route));
  if (mayLoop && (isDirect || (await showSameKeys(route))))
    throw badArguments(
      'the destination is the source cluster, and the prefixes overlap, so the mirror would copy its own writes: choose another destination or --dest-prefix',
    );
  return isDirect ? { from: source.clusterId, to: destination.clusterId } : undefined;
}

/** Whether the side is known to be a member. A proxy lists itself as a member without an ID. */
async function isMember({ cluster }: Side): Promise<boolean> {
  const list = await cluster.call(clusterService.memberList, {}).catch(() => undefined);
  return list?.members.some(({ ID }) => ID !== 0n) ?? false;
}

/** Whether the source's range shows the write that got `revision` at the destination. */
export async function showsWrite(route: Route, revision: number): Promise<boolean> {
  const request = { ...rangeOf(route.source), revision, minModRevision: revision, keysOnly: true, limit: 1 };
  try {
    return (await route.source.cluster.call(kvService.range, request)).kvs.length > 0 && isOneCluster(route);
  } catch (cause) {
    // The source is another cluster with the same ID.
    if (cause instanceof EtcdError && cause.is('compacted', 'futureRevision')) return false;
    throw cause;
  }
}

/** Clusters that were started with the same flags have the same ID, so only shared state proves that they are one. */
async function isOneCluster({ source, destination }: Route): Promise<boolean> {
  const ID = (randomBytes(8).readBigUInt64BE() >> 1n) | 1n;
  await destination.cluster.call(leaseService.leaseGrant, { ID, TTL: probeTtlSeconds });
  try {
    // A linearizable read makes the source's member catch up with the grant.
    await countKeys(source);
    return (await source.cluster.call(leaseService.leaseTimeToLive, { ID })).TTL >= 0;
  } finally {
    await destination.cluster.call(leaseService.leaseRevoke, { ID });
  }
}

/** Compares the first key of the widest range that both users may read. False if there is no key to compare. */
async function showSameKeys({ source, destination }: Route): Promise<boolean> {
  for (const prefix of [noBytes, source.prefix, destination.prefix]) {
    const request = { ...rangeOf({ ...source, prefix }), keysOnly: true, limit: 1 };
    const here = await source.cluster.call(kvService.range, request).catch(ignoreDenial);
    const revision = here?.header?.revision ?? 0;
    const there = await destination.cluster.call(kvService.range, { ...request, revision }).catch(ignoreDenial);
    if (here === undefined || there === undefined) continue;
    const [a, b] = [here.kvs[0], there.kvs[0]];
    if (a === undefined || b === undefined) return false;
    return here.count === there.count && equalBytes(a.key, b.key) && a.modRevision === b.modRevision;
  }
  return false;
}
