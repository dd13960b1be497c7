/**
 * Drives a server from Node's event loop. All events of a turn form one batch, and long work runs in slices.
 *
 *     sockets, disk -> server -> [end of turn] server.endTurn -> one write per connection -> [if there is any] server.work
 *
 * Socket and disk events are handled between two calls of `work`. So a request waits at most for the call during which
 * it arrives. Output from a slice is flushed as at the end of a turn.
 */

import { timerDelayMs } from '../base/timers/timer-limit.js';
import type { Turn } from '../net/turn.js';
import { Ticker } from '../net/wake-ups.js';
import type { Server } from '../server/server.js';
import type { ThreadClock } from './thread-clock.js';

export type DrivenServer = Pick<Server, 'onWork' | 'tick' | 'endTurn' | 'work' | 'dueInMs'>;

export class Loop {
  readonly #turn: Turn;
  readonly #server: DrivenServer;
  readonly #clock: ThreadClock;
  readonly #ticker: Ticker;
  #sleepTimer: NodeJS.Timeout | undefined;
  /** The next call of `work`, if it is due immediately. */
  #nextSlice: NodeJS.Immediate | undefined;
  #stopped = false;

  constructor(turn: Turn, server: DrivenServer, clock: ThreadClock, heartbeatMs: number) {
    this.#clock = clock;
    this.#turn = turn;
    this.#server = server;
    turn.onEnd(this.#endTurn);
    server.onWork(() => turn.begin());
    const tick = () => {
      server.tick();
      turn.begin();
    };
    this.#ticker = new Ticker(heartbeatMs, tick, { setsPace: true });
  }

  readonly #endTurn = () => {
    if (this.#stopped) return;
    if (this.#server.endTurn()) this.#nextSlice ??= setImmediate(this.#work);
    else this.#wakeAfter(this.#server.dueInMs);
  };

  readonly #work = () => {
    this.#nextSlice = undefined;
    if (this.#stopped) return;
    this.#turn.settle();
    const sleepMs = this.#clock.work(() => this.#server.work(this.#endSlice));
    this.#wakeAfter(sleepMs);
    // This runs after the event loop has polled the sockets again.
    if (sleepMs === 0) this.#nextSlice ??= setImmediate(this.#work);
  };

  readonly #endSlice = () => this.#turn.settle();

  #wakeAfter(sleepMs: number): void {
    clearTimeout(this.#sleepTimer);
    this.#sleepTimer = undefined;
    if (sleepMs === 0) this.#turn.begin();
    // Rounded up, because Node drops the fraction and would wake the loop too early.
    else if (sleepMs < Number.POSITIVE_INFINITY)
      this.#sleepTimer = setTimeout(this.#wake, timerDelayMs(sleepMs)).unref();
  }

  readonly #wake = () => this.#turn.begin();

  /** Lets the process exit while the loop is running. */
  unref(): void {
    this.#ticker.unref();
  }

  stop(): void {
    this.#stopped = true;
    this.#turn.offEnd(this.#endTurn);
    this.#ticker.stop();
    clearTimeout(this.#sleepTimer);
    clearImmediate(this.#nextSlice);
  }
}
