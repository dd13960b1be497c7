/**
 * What a running mirror holds, so that other mirrors cannot harm it: the route's lock, and marks for its two prefixes.
 *
 * The contract for loops: a mirror is rejected if running mirrors in the opposite direction both read a prefix that
 * overlaps its destination, and write one that overlaps its source. The last mirror of any loop of two clusters meets
 * this condition, however many mirrors the loop has, and however they rename keys. A mirror whose marks may
 * have expired counts as the last one, so it checks again before it writes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { exitCode, Failure } from '../failure.js';
import type { ClusterIds } from './feedback.js';
import { hasOverlap, PrefixMarks } from './prefix-marks.js';
import { nameOf, type Route } from './route.js';
import { leaseIdOf, pollIntervalMs, pollsUntilExpiry } from './route-leases.js';
import { RouteLock } from './route-lock.js';

export interface Channels {
  readonly source: Caller;
  readonly target: Caller;
}

const isOutage = (cause: unknown): boolean =>
  cause instanceof EtcdError &&
  !cause.is('clientClosed') &&
  (cause.is('outcomeUnknown') || cause.code === grpcCode.unavailable);

export class Claim {
  readonly #lock: RouteLock;
  readonly #route: Route;
  readonly #clusterIds: ClusterIds;
  readonly #marks: readonly PrefixMarks[];
  #checking: Promise<void> | undefined;
  #hasStarted = false;

  constructor(route: Route, clusterIds: ClusterIds, { source, target }: Channels, onWait: () => void) {
    const { from, to } = clusterIds;
    this.#route = route;
    this.#clusterIds = clusterIds;
    const id = leaseIdOf(from, nameOf(route.source.prefix), nameOf(route.destination.prefix));
    this.#lock = new RouteLock({ id, target, destination: route.destination.cluster, onWait });
    // Marks lie at the destination. If the clusters share an ID, only a mark at the source tells a loop from a chain.
    this.#marks = [
      new PrefixMarks(this.#hasOneId ? source : target, `reads ${from} ${to}`, route.source.prefix),
      new PrefixMarks(target, `writes ${from} ${to}`, route.destination.prefix),
    ];
  }

  get #hasOneId(): boolean {
    return this.#clusterIds.from === this.#clusterIds.to;
  }

  /** Resolves when this run may write. Waits for any other run to end, and rejects if it would close a loop. */
  async hold(): Promise<void> {
    await this.#lock.hold();
    if (this.#checking === undefined && this.#marks.every(({ isHeld }) => isHeld)) return;
    this.#checking ??= this.#rejectLoop().then(() => {
      this.#checking = undefined;
      this.#hasStarted = true;
    });
    await this.#checking;
    await this.#lock.hold();
  }

  async #rejectLoop(): Promise<void> {
    // Hold the marks first, so that two mirrors that start together do not miss each other.
    await Promise.all(this.#marks.map((marks) => marks.hold()));
    for (let polls = 0; ; await sleep(pollIntervalMs)) {
      const isCopiedBack = await this.#isCopiedBack().catch((cause: unknown) => {
        // A running mirror outlasts an outage.
        if (!this.#hasStarted || !isOutage(cause)) throw cause;
      });
      if (isCopiedBack === false) return;
      if (isCopiedBack && ++polls === pollsUntilExpiry)
        throw new Failure(
          "a running mirror copies keys from this one's destination prefix into its source prefix, so this one would copy its own writes: stop that mirror, or choose a --prefix that it does not write to",
          this.#hasStarted ? exitCode.error : exitCode.badArguments,
        );
    }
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
    await this.#lock.release();
  }
}
