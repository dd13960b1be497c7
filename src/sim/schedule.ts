/**
 * The event queue of a simulated world. Events run in order of their time, and events of the same time in order of
 * scheduling.
 */

interface Event {
  readonly atMs: number;
  readonly order: number;
  readonly fn: () => void;
}

/**
 * Resolves when every promise that can settle without a new event has settled. Their order is fixed by the language,
 * so a run stays deterministic.
 */
export const promisesSettled = (): Promise<void> =>
  new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));

const inNextTick = (resolve: () => void): void => process.nextTick(resolve);

export class Schedule {
  nowMs = 0;
  readonly #heap: Event[] = [];
  #order = 0;

  after(ms: number, fn: () => void): void {
    const event = { atMs: this.nowMs + ms, order: this.#order++, fn };
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = heap[parent] as Event;
      if (isBefore(above, event)) break;
      heap[at] = above;
      at = parent;
    }
    heap[at] = event;
  }

  /**
   * Runs events for `ms`, or until `isDone` returns true. Drains the microtask queue after each event. Resolves to the
   * last result of `isDone`.
   */
  async run(ms: number, isDone: () => boolean = () => false): Promise<boolean> {
    const untilMs = this.nowMs + ms;
    await promisesSettled();
    // From here on this code runs as a microtask, so `nextTick` alone waits for all other microtasks.
    for (; !isDone(); await new Promise<void>(inNextTick)) if (!this.step(untilMs)) return isDone();
    return true;
  }

  /** Runs the next event, unless it is later than `untilMs`. In that case it returns false. */
  step(untilMs: number): boolean {
    const next = this.#heap[0];
    if (next === undefined || next.atMs > untilMs) {
      this.nowMs = Math.max(this.nowMs, untilMs);
      return false;
    }
    const last = this.#heap.pop();
    if (last !== undefined && last !== next) this.#siftDown(last);
    this.nowMs = next.atMs;
    next.fn();
    return true;
  }

  #siftDown(event: Event): void {
    const heap = this.#heap;
    let at = 0;
    for (let child = 1; child < heap.length; child = at * 2 + 1) {
      const right = heap[child + 1];
      if (right !== undefined && isBefore(right, heap[child] as Event)) child++;
      const below = heap[child] as Event;
      if (isBefore(event, below)) break;
      heap[at] = below;
      at = child;
    }
    heap[at] = event;
  }
}

const isBefore = (a: Event, b: Event): boolean => a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
