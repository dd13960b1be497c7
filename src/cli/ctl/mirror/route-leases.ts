/**
 * The leases through which mirrors find each other. A lease's ID is derived from what it announces. Unlike a key, a
 * lease lies in no mirrored range, needs no permission, and ends with its mirror.
 */
import { createHash } from 'node:crypto';
import { leaseService } from '../../../gen/api.js';
import type { Side } from './route.js';

export const ttlSeconds = 5;
export const pollIntervalMs = 200;
/** A lease that outlasts this many polls has been renewed, so it is not that of a mirror that has ended. */
export const pollsUntilExpiry = (2 * ttlSeconds * 1000) / pollIntervalMs;

export const leaseIdOf = (...words: readonly string[]): bigint =>
  (createHash('sha256').update(JSON.stringify(words)).digest().readBigUInt64BE() >> 1n) | 1n;

export const hasLease = async (cluster: Side['cluster'], ID: bigint): Promise<boolean> =>
  (await cluster.call(leaseService.leaseTimeToLive, { ID })).grantedTTL > 0;
