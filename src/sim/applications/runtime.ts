/**
 * Runs code that was written for Node on the simulator's schedule, by replacing Node's timers, clocks, random sources and
 * `net.connect` until the runtime is disposed.
 *
 * Microtasks are drained after each event. So all code that runs until the next event belongs to the same program,
 * provided that no program awaits another's promise.
 */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import net from 'node:net';
import os from 'node:os';
import timers from 'node:timers/promises';
import type { HostPort } from '../../base/addresses/urls.js';
import type { Random } from '../../base/random.js';
import type { Schedule } from '../schedule.js';

/** One simulated Node process. */
export class Program {
  /** When its last pause ends. */
  pausedUntilMs = 0;

  constructor(readonly runtime: Runtime) {}

  /** Runs `fn` in this program after `ms`, or at the end of a pause that is in progress by then. */
  after(ms: number, fn: () => void): void {
    const { schedule } = this.runtime;
    schedule.after(ms, () => {
      const leftMs = this.pausedUntilMs - schedule.nowMs;
      if (leftMs > 1e-6) return this.after(leftMs, fn);
      this.runtime.current = this;
      fn();
    });
  }
}

class Timer {
  isCleared = false;

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }
}

export interface RuntimeDeps {
  readonly schedule: Schedule;
  readonly random: Random;
  /** The time of day at the schedule's time 0. */
  readonly originMs: number;
  connect(address: HostPort): unknown;
}

export class Runtime implements Disposable {
  readonly schedule: Schedule;
  current = new Program(this);
  readonly #restores: (() => void)[] = [];

  constructor({ schedule, random, originMs, connect }: RuntimeDeps) {
    this.schedule = schedule;
    const clear = (timer: Timer | undefined) => timer && Object.assign(timer, { isCleared: true });
    this.replace(globalThis, {
      setTimeout: (fn: () => void, ms = 0) => this.#startTimer(fn, Math.max(1, ms), false),
      setInterval: (fn: () => void, ms: number) => this.#startTimer(fn, Math.max(1, ms), true),
      setImmediate: (fn: () => void) => this.#startTimer(fn, 0.01, false),
      clearTimeout: clear,
      clearInterval: clear,
      clearImmediate: clear,
    });
    this.replace(timers, { setTimeout: abortableSleep });
    this.replace(performance, { now: () => schedule.nowMs, timeOrigin: originMs });
    this.replace(Date, { now: () => Math.floor(originMs + schedule.nowMs) });
    this.replace(Math, { random: () => random.below(2 ** 30) / 2 ** 30 });
    this.replace(crypto, {
      randomInt: (below: number) => random.below(below),
      randomUUID: () => 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replace(/x/g, () => random.below(16).toString(16)),
    });
    this.replace(net, { connect });
    this.replace(os, { hostname: () => 'simulated' });
    syncBuiltinESMExports();
  }

  /** Replaces properties of `target` until the runtime is disposed. */
  replace<Target extends object>(
    target: Target,
    values: { [Name in keyof Target]?: unknown } & ThisType<Target>,
  ): void {
    for (const [name, value] of Object.entries(values)) {
      const own = Object.getOwnPropertyDescriptor(target, name);
      this.#restores.push(() =>
        own ? Object.defineProperty(target, name, own) : Reflect.deleteProperty(target, name),
      );
      Object.defineProperty(target, name, { value, configurable: true, writable: true });
    }
  }

  #startTimer(fn: () => void, ms: number, repeats: boolean): Timer {
    const [timer, program] = [new Timer(), this.current];
    const fire = () => {
      if (timer.isCleared) return;
      if (repeats) program.after(ms, fire);
      fn();
    };
    program.after(ms, fire);
    return timer;
  }

  [Symbol.dispose](): void {
    for (const restore of this.#restores.splice(0).reverse()) restore();
    syncBuiltinESMExports();
  }
}

function abortableSleep(ms: number, _value?: undefined, { signal }: { signal?: AbortSignal } = {}): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(Object.assign(new Error('aborted', { cause: signal?.reason }), { name: 'AbortError' }));
    if (signal?.aborted) return abort();
    signal?.addEventListener('abort', abort);
    setTimeout(() => {
      signal?.removeEventListener('abort', abort);
      resolve();
    }, ms);
  });
}

/** Waits on virtual time, in the current program. */
export const sleep = (ms: number): Promise<void> => abortableSleep(ms);
