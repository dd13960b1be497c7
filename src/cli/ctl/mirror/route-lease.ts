/**
 * Lets a mirror find a running mirror in the opposite direction, which would send each of its writes back forever.
 *
 * A running mirror holds a lease at its destination, whose ID is derived from its route. Unlike a key, a lease lies in
 * no mirrored range, and ends with the mirror.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Bytes, equalBytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { type RenewalWaiter, Renewer, renewalIntervalMs } from '../../../client/lease/renewer.js';
import { leaseService } from '../../../gen/api.js';
import { nameOf, type Side } from './route.js';

const ttlSeconds = 5;
/** A lease that lasts this long has been renewed, so it is not that of a killed mirror. */
const expiryMsMax = (ttlSeconds + 3) * 1000;
const pollIntervalMs = 200;

/** A side of a route, under a name that does not depend on how its address is spelled. */
export interface Place {
  readonly clusterName: string;
  readonly prefix: Bytes;
}

function leaseIdOf(from: Place, to: Place): bigint {
  const route = JSON.stringify([from, to].map(({ clusterName, prefix }) => [clusterName, nameOf(prefix)]));
  return (createHash('sha256').update(route).digest().readBigUInt64BE() >> 1n) | 1n;
}

/** Errors are ignored: the lease exists if the same mirror runs twice, and a quota may forbid it. */
export class RouteLease {
  readonly #destination: Caller;
  readonly #id: bigint;
  readonly #renewer: Renewer;
  #timer: NodeJS.Timeout | undefined;

  constructor(destination: Caller, from: Place, to: Place) {
    this.#destination = destination;
    this.#id = leaseIdOf(from, to);
    this.#renewer = new Renewer(destination);
  }

  async hold(): Promise<void> {
    const grant = () =>
      this.#destination.call(leaseService.leaseGrant, { ID: this.#id, TTL: ttlSeconds }).catch(() => {});
    const waiter: RenewalWaiter = {
      isCanceled: false,
      renewed: ({ TTL }) => void (TTL > 0 || grant()),
      failed: () => {},
    };
    this.#timer = setInterval(() => this.#renewer.renew(this.#id, waiter, ttlSeconds), renewalIntervalMs(ttlSeconds));
    await grant();
  }

  async release(): Promise<void> {
    clearInterval(this.#timer);
    this.#renewer.close();
    await this.#destination.call(leaseService.leaseRevoke, { ID: this.#id }).catch(() => {});
  }
}

/** Whether a running mirror copies `to`, or a shorter prefix of it, back onto `from`. */
export async function hasReverseMirror(source: Side['cluster'], from: Place, to: Place): Promise<boolean> {
  // With two clusters of one name, a mirror that only leads into the source would look the same.
  if (from.clusterName === to.clusterName && equalBytes(from.prefix, to.prefix)) return false;
  if (await isRenewed(source, leaseIdOf(to, from))) return true;
  if (from.prefix.length === 0 || from.prefix.at(-1) !== to.prefix.at(-1)) return false;
  const widened = (place: Place) => ({ ...place, prefix: place.prefix.subarray(0, -1) });
  return hasReverseMirror(source, widened(from), widened(to));
}

async function isRenewed(cluster: Side['cluster'], ID: bigint): Promise<boolean> {
  for (const endMs = performance.now() + expiryMsMax; performance.now() < endMs; await sleep(pollIntervalMs))
    if ((await cluster.call(leaseService.leaseTimeToLive, { ID })).grantedTTL === 0) return false;
  return true;
}
