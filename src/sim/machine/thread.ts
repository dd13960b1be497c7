/**
 * The thread of a simulated process: the clock behind `World.busyMs`. Turns, slices, changes, ranges and events have
 * seeded durations, so every run exercises the scheduler's weights and timed yields.
 *
 * As in production, a full slice takes about 2 ms, whatever slice size the run uses. Simulated time does not advance
 * meanwhile. On a slow machine, the next turn is delayed instead.
 */
import type { Random } from '../../base/random.js';
import { cost } from '../../base/tasks/work.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import type { AssembledMember } from '../../server/assembly.js';

const sliceMs = 2;
/** The cost of a small range, in the steps of `base/tasks/work.ts`. */
const rangeCost = 40;

export interface ThreadOptions {
  /** The cost of a slice of applying. */
  readonly sliceCost: number;
  /** The thread is never paused, and sends events quickly. */
  readonly isSteady: boolean;
}

export class SimThread {
  readonly #random: Random;
  readonly #isSteady: boolean;
  readonly #changeMs: number;
  readonly #rangeMs: number;
  readonly #eventMs: number;
  #member: Pick<AssembledMember, 'counters' | 'hub'> | undefined;
  #spentMs = 0;

  constructor(random: Random, { sliceCost, isSteady }: ThreadOptions) {
    this.#random = random;
    this.#isSteady = isSteady;
    this.#changeMs = sliceMs * Math.min(1, cost.change / sliceCost);
    this.#rangeMs = sliceMs * Math.min(1, rangeCost / workSizes.readCost);
    this.#eventMs = random.pick(isSteady ? [0.001, 0.01] : [0.001, 0.1, 1, 3]);
  }

  attach(member: Pick<AssembledMember, 'counters' | 'hub'>): void {
    this.#member = member;
  }

  readonly busyMs = (): number => {
    if (this.#member === undefined) return 0;
    const { puts, deletes, ranges } = this.#member.counters.mvcc;
    const { eventsSent } = this.#member.hub;
    return this.#spentMs + (puts + deletes) * this.#changeMs + ranges * this.#rangeMs + eventsSent * this.#eventMs;
  };

  /** Charges a little time for reading the sockets, and occasionally a GC or kernel pause. */
  turnEnded(): void {
    const isPaused = !this.#isSteady && this.#random.oneIn(200);
    this.#spentMs += this.#random.below(isPaused ? 200_000 : 300) / 1000;
  }

  /** Charges a slice's time. Returns true to end the turn too, as production does after a slice with output. */
  sliceEnded(): boolean {
    this.#spentMs += (sliceMs * (250 + this.#random.below(1000))) / 1000;
    return this.#random.oneIn(2);
  }
}
