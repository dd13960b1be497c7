/** Measures how long it takes to send a transaction's events to all its watchers. */

import type { Bytes } from '../../base/bytes.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import type { ChangeListener } from '../../mvcc/changes.js';
import type { WatchHub } from '../../mvcc/watch/hub.js';

export class WatchTimes implements ChangeListener {
  readonly #hub: WatchHub;
  readonly #counters: ServerCounters;
  readonly #nowMs: () => number;

  constructor(hub: WatchHub, counters: ServerCounters, nowMs: () => number) {
    this.#hub = hub;
    this.#counters = counters;
    this.#nowMs = nowMs;
  }

  changed(main: number, sub: number, tombstone: boolean, key: Bytes, value: Bytes): void {
    this.#hub.changed(main, sub, tombstone, key, value);
  }

  suspended(): void {
    this.#hub.suspended();
  }

  committed(main: number): void {
    const hub = this.#hub;
    // Without watchers, there is nothing to measure.
    if (hub.watchers === 0) return hub.committed(main);
    const before = hub.eventsSent;
    const startedMs = this.#nowMs();
    hub.committed(main);
    const events = hub.eventsSent - before;
    if (events === 0) return;
    const seconds = (this.#nowMs() - startedMs) / 1000;
    this.#counters.watchEventsSeconds.observe(seconds);
    this.#counters.watchEventSeconds.observe(seconds / events);
  }
}
