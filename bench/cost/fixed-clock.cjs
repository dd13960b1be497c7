// @ts-check
/** Replaces a process's clocks, timers and random numbers. Time then passes only in `advance`. */
const crypto = require('node:crypto');
const { Socket } = require('node:net');
const { performance } = require('node:perf_hooks');
const timerPromises = require('node:timers/promises');

const epochMs = Date.UTC(2026, 0, 1);
let nowMs = 0;
/** No timer is due before this. */
let earliestMs = Infinity;
/** @type {Set<Timer>} */
const timers = new Set();

class Timer {
  /**
   * @param {() => void} call
   * @param {number} delayMs
   * @param {boolean} repeats
   */
  constructor(call, delayMs, repeats) {
    this.call = call;
    this.delayMs = Math.max(1, Math.trunc(delayMs));
    this.repeats = repeats;
    this.dueMs = 0;
    this.refresh();
  }

  refresh() {
    this.dueMs = nowMs + this.delayMs;
    earliestMs = Math.min(earliestMs, this.dueMs);
    timers.add(this);
    return this;
  }

  ref() {
    return this;
  }

  unref() {
    return this;
  }
}

/** @param {number} ms */
exports.advance = (ms) => {
  nowMs += ms;
  if (nowMs < earliestMs) return;
  earliestMs = Infinity;
  for (const timer of timers) {
    if (timer.dueMs > nowMs) earliestMs = Math.min(earliestMs, timer.dueMs);
    else {
      if (timer.repeats) timer.refresh();
      else timers.delete(timer);
      timer.call();
    }
  }
};

/** @type {(repeats: boolean) => (call: (...args: unknown[]) => void, ms?: number, ...args: unknown[]) => Timer} */
const timerSetter =
  (repeats) =>
  (call, ms = 1, ...args) =>
    new Timer(() => call(...args), ms, repeats);
const clear = (/** @type {Timer} */ timer) => timers.delete(timer);

Object.assign(globalThis, {
  setTimeout: timerSetter(false),
  setInterval: timerSetter(true),
  clearTimeout: clear,
  clearInterval: clear,
});
Object.assign(timerPromises, {
  setTimeout: (ms = 1, /** @type {unknown} */ value) => new Promise((resolve) => setTimeout(resolve, ms, value)),
});
performance.now = () => nowMs;
Date.now = () => epochMs + nowMs;
process.hrtime.bigint = () => BigInt(nowMs * 1e6);
Object.defineProperty(performance.nodeTiming, 'idleTime', { value: 0 });

// Node runs these two on the real clock. No peer of a measured member fails, so they are never needed.
AbortSignal.timeout = () => new AbortController().signal;
Socket.prototype.setTimeout = function () {
  return this;
};

/** Each range has its own sequence, so that a new use of random numbers does not shift all others. */
const draws = new Map();
/** @param {number} below */
function draw(below) {
  draws.set(below, (draws.get(below) ?? 0) + 1);
  return Math.floor(((draws.get(below) * Math.SQRT2) % 1) * below);
}
Object.assign(crypto, { randomInt: (from = 0, to = 0) => (to === 0 ? draw(from) : from + draw(to - from)) });
