/**
 * Lets one client's conflicting writes of a key run one at a time. If they all ran at once, only one would win each
 * round, and N writes would send N²/2 requests.
 *
 * Turns only save requests. Each write is still conditional, so two that overlap do no harm.
 */
import type { ClientParts } from '../parts.js';
import { perClient } from '../per-client.js';

/** After this long, the next turn starts anyway, because a turn may run a callback that waits for a later one. */
const turnMsMax = 1000;

/** For each key, the turns that have not been passed on, oldest first. The first one has started. */
const queuesOf = perClient(() => new Map<string, Set<Turn>>());

export class Turn {
  readonly #queues: Map<string, Set<Turn>>;
  readonly #start = Promise.withResolvers<void>();
  /** Resolves after the earlier turns of the key, or when this one is given up. */
  readonly started = this.#start.promise;
  /** Set when the turn starts. */
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    parts: ClientParts,
    readonly id: string,
  ) {
    this.#queues = queuesOf(parts);
    const queue = this.#queues.get(id) ?? new Set();
    this.#queues.set(id, queue.add(this));
    if (queue.size === 1) this.#begin();
  }

  /** False for a turn that was started early, or has been passed on. */
  get isFirst(): boolean {
    return this.#queues.get(this.id)?.values().next().value === this;
  }

  #begin(): void {
    this.#timer ??= setTimeout(() => this.pass(), turnMsMax);
    this.#start.resolve();
  }

  /** Ends the turn, or the wait for it. */
  pass(): void {
    clearTimeout(this.#timer);
    this.#start.resolve();
    const queue = this.#queues.get(this.id);
    if (!queue?.delete(this)) return;
    const [next] = queue;
    if (next === undefined) this.#queues.delete(this.id);
    else next.#begin();
  }

  /** Starts all waiting turns, unless this one is still waiting too. */
  passToAll(): void {
    if (this.#timer !== undefined) for (const turn of this.#queues.get(this.id) ?? []) turn.#begin();
  }
}
