/**
 * Measures how long events wait for the event loop: a timer fires every 20 ms, and is late by the time that other work
 * takes. While the loop is nearly idle, it fires every 200 ms, and the samples in between count as no delay.
 *
 * To avoid coordinated omission, a 1 s stall is recorded as 1 s, 0.98 s, 0.96 s and so on. So the 99th percentile of
 * this histogram is what one in a hundred requests had to wait.
 */
import { performance } from 'node:perf_hooks';
import { exponentialBuckets, Histogram } from '../../base/metrics/histogram.js';
import { IdleTicker } from '../../net/idle-ticker.js';

const busyMs = 20;
const idleMs = 200;
/** The utilization at which the event loop counts as busy. */
const busyShare = 0.1;

export class LoopDelay {
  readonly seconds = new Histogram(exponentialBuckets(0.001, 14));
  readonly #ticker = new IdleTicker({ busyMs, idleMs }, () => this.#onTick(performance.now()));
  #lastTickMs = performance.now();
  #lastIdleTimeMs = performance.nodeTiming.idleTime;

  constructor() {
    this.#ticker.wake();
  }

  #onTick(nowMs: number): boolean {
    const passedMs = nowMs - this.#lastTickMs;
    const { delayMs } = this.#ticker;
    const lateMs = Math.max(0, passedMs - delayMs);
    for (let leftMs = lateMs; leftMs >= 0; leftMs -= busyMs) this.seconds.observe(leftMs / 1000);
    for (let skippedMs = busyMs; skippedMs < delayMs; skippedMs += busyMs) this.seconds.observe(0);
    const idleTimeMs = performance.nodeTiming.idleTime;
    const isBusy = lateMs > busyMs || idleTimeMs - this.#lastIdleTimeMs < passedMs * (1 - busyShare);
    this.#lastTickMs = nowMs;
    this.#lastIdleTimeMs = idleTimeMs;
    return isBusy;
  }

  close(): void {
    this.#ticker.stop();
  }
}
