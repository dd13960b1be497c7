/**
 * What a running mirror holds, so that other mirrors cannot harm it: the route's lock, and marks for its two prefixes.
 *
 * The contract for loops: a mirror is rejected if running mirrors in the opposite direction both read a prefix that
 * overlaps its destination, and write one that overlaps its source. The last mirror of any loop of two clusters meets
 * this condition, however many mirrors the loop has, and however they rename keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Caller } from '../../../client/caller.js';
import { badArguments } from '../failure.js';
import type { ClusterIds } from './feedback.js';
import { hasOverlap, PrefixMarks } from './prefix-marks.js';
import { nameOf, type Route } from './route.js';
import { leaseIdOf, pollIntervalMs, pollsUntilExpiry } from './route-leases.js';
import { RouteLock } from './route-lock.js';

export interface Channels {
  readonly source: Caller;
  readonly target: Caller;
}

export class Claim {
  readonly lock: RouteLock;
  readonly #route: Route;
  readonly #clusterIds: ClusterIds;
  readonly #marks: readonly PrefixMarks[];

  constructor(route: Route, clusterIds: ClusterIds, { source, target }: Channels, onWait: () => void) {
    const { from, to } = clusterIds;
    this.#route = route;
    this.#clusterIds = clusterIds;
    const id = leaseIdOf(
      from,

      nameOf(route.source.prefix),
      nameOf(route.destination.prefix),
    );
    this.lock = new RouteLock({ id, target, destination: route.destination.cluster, onWait });
    // Marks lie at the destination. If the clusters share an ID, only a mark at the source tells a loop from a chain.
    this.#marks = [
      new PrefixMarks(this.#hasOneId ? source : target, `reads ${from} ${to}`, route.source.prefix),
      new PrefixMarks(target, `writes ${from} ${to}`, route.destination.prefix),
    ];
  }

  get #hasOneId(): boolean {
    return this.#clusterIds.from === this.#clusterIds.to;
  }

  /** Waits for any other run of this mirror to end. Throws if this mirror would close a loop. */
  async take(): Promise<void> {
    await this.lock.hold();
    // Hold the marks first, so that two mirrors that start together do not miss each other.
    await Promise.all(this.#marks.map((marks) => marks.hold()));
    for (let polls = 0; await this.#isCopiedBack(); await sleep(pollIntervalMs))
      if (++polls === pollsUntilExpiry)
        throw badArguments(
          "a running mirror copies keys from this one's destination prefix into its source prefix, so this one would copy its own writes: stop that mirror, or choose a --prefix that it does not write to",
        );
  }

  async #isCopiedBack(): Promise<boolean> {
    const { source, destination } = this.#route;
    const direction = `${this.#clusterIds.to} ${this.#clusterIds.from}`;
    const found = await Promise.all([
      hasOverlap((this.#hasOneId ? destination : source).cluster, `reads ${direction}`, destination.prefix),
      hasOverlap(source.cluster, `writes ${direction}`, source.prefix),
    ]);
    return !found.includes(false);
  }

  async release(): Promise<void> {
    for (const marks of this.#marks) marks.close();
    await this.lock.release();
  }
}
