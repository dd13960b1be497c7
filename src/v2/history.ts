/**
 * The most recent events, for watches that start at a past index.
 *
 * Eviction is deterministic, so all members keep the same events.
 */
import type { V2Event } from './event.js';
import { isPrivate } from './node.js';

const eventsMax = 1000;
/** An empty store's index. etcd writes the first member and the cluster version before any client's key. */
export const firstIndex = 3;
/** Caps the history's memory, which could otherwise hold a thousand large values. */
const bytesMax = 32 * 1024 ** 2;

export class History {
  readonly #events: (V2Event | undefined)[] = new Array(eventsMax).fill(undefined);
  /** The size of each event. Stored separately to avoid a CPU cache miss on eviction. */
  readonly #sizes = new Uint32Array(eventsMax);
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }
  /** The oldest index that the history covers. */
  start = 1;
  #last = 0;

  /** Adds the event of the next index. Evicts old ones as needed. */
  add(event: V2Event): void {
    const { index } = event;
    // Events loaded from disk may start at any index.
    if (this.#last === 0 && index > firstIndex + 1) this.start = index;
    while (index - this.start >= eventsMax || (this.#bytes + event.line.length > bytesMax && this.start < index)) {
      const at = this.start++ % eventsMax;
      this.#bytes -= this.#sizes[at] as number;
      this.#sizes[at] = 0;
      this.#events[at] = undefined;
    }
    this.#events[index % eventsMax] = event;
    this.#sizes[index % eventsMax] = event.line.length;
    this.#bytes += event.line.length;
    this.#last = index;
  }

  clear(): void {
    this.#events.fill(undefined);
    this.#sizes.fill(0);
    this.#bytes = 0;
    this.start = 1;
    this.#last = 0;
  }

  /** The known events after an index, in their order. */
  after(index: number): V2Event[] {
    const events: V2Event[] = [];
    for (let next = Math.max(index + 1, this.start); next <= this.#last; next++) {
      const event = this.#at(next);
      if (event !== undefined) events.push(event);
    }
    return events;
  }

  /** The first event from `since` on that affects `path`. The history must cover `since`. */
  find(path: string, recursive: boolean, since: number): V2Event | undefined {
    for (let index = since; index <= this.#last; index++) {
      const event = this.#at(index);
      if (event !== undefined && !event.isRefresh && affects(event, path, recursive)) return event;
    }
    return undefined;
  }

  #at(index: number): V2Event | undefined {
    return this.#events[index % eventsMax];
  }
}

/** As in etcd, removing the directory `/a` also affects `/ab`. */
function affects(event: V2Event, path: string, recursive: boolean): boolean {
  if (isPrivate(event.path)) return false;
  if (event.path === path) return true;
  if (recursive && event.path.startsWith(`${path}/`)) return true;
  return event.removesDirectory && path.startsWith(event.path);
}
