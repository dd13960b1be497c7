/**
 * Decides when the process on a simulated machine does its work: its input, its turns, its ticks and its disk's calls.
 *
 * Input for a sleeping process is queued, like bytes in a socket. The process checks its timers only after it wakes,
 * when all of them are late.
 */

import type { Random } from '../../base/random.js';
import type { Schedule } from '../schedule.js';
import type { SimHost } from './host.js';
import type { SimWorld } from './world.js';

/** A sleeping process queues at most this much input. The rest is lost with its connections. */
const queuedMax = 2000;

/** The server that runs on a `Machine`, and the machine's current speed. */
interface MachineState {
  readonly world: SimWorld;
  readonly host: SimHost | undefined;
  readonly diskMs: number;
  readonly diskStallsToMs: number;
  readonly turnMs: number;
  readonly slowdown: number;
}

interface EventLoopDeps {
  readonly schedule: Schedule;
  readonly random: Random;
  /** Runs one step of the process. A turn follows, unless `needsTurn` is false. */
  step(fn: () => void, needsTurn?: boolean): void;
  tick(): void;
}

interface DeferredAction {
  readonly fn: () => void;
  readonly isFromClient: boolean;
}

export class EventLoop {
  /** 0 while no process runs. */
  epoch = 0;
  asleep = false;
  /** Set while a server that has stopped closes its files. It gets no more input. */
  isClosing = false;
  readonly #machine: MachineState;
  readonly #deps: EventLoopDeps;
  #epochs = 0;
  #queued: DeferredAction[] = [];
  #tickDue = false;
  #turnDue = false;
  #diskDue = false;
  #isCheckDue = false;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  /** The thread's busy time when the last turn was scheduled. */
  #busyMs = 0;

  constructor(machine: MachineState, deps: EventLoopDeps) {
    this.#machine = machine;
    this.#deps = deps;
  }

  /** Starts a new epoch: each server, and each halt between two servers, has its own connections. */
  newEpoch(): void {
    this.epoch = ++this.#epochs;
    this.#queued = [];
    this.asleep = this.#tickDue = this.#turnDue = this.#diskDue = this.#isCheckDue = this.isClosing = false;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
  }

  /** Called when the process has ended. Cancels all that was scheduled for it. */
  end(): void {
    this.epoch = 0;
    this.asleep = false;
  }

  /** Runs `fn` in the process, or queues it while the process sleeps. */
  enter(fn: (host: SimHost) => void, isFromClient = false): void {
    const { host } = this.#machine;
    if (host === undefined || this.isClosing) return;
    if (!this.asleep) {
      this.#deps.step(() => fn(host));
      return;
    }
    if (this.#queued.length >= queuedMax) return;
    this.#queued.push({ fn: () => this.#deps.step(() => fn(host)), isFromClient });
  }

  sleep(): void {
    if (this.#machine.host !== undefined && !this.isClosing) this.asleep = true;
  }

  /** Wakes the process. Queued input and late timers are handled in a random order. */
  wake(): void {
    if (!this.asleep) return;
    this.asleep = false;
    const queued = this.#queued;
    this.#queued = [];
    const { epoch } = this;
    const { random } = this.#deps;
    const runDueTick = () => {
      if (this.#tickDue && this.epoch === epoch) this.#deps.tick();
      this.#tickDue = false;
    };
    if (random.oneIn(2)) runDueTick();
    const runAll = (some: readonly DeferredAction[]) => {
      for (const { fn } of some) if (this.epoch === epoch) fn();
    };
    // Each connection keeps its own order, but the order between connections is random.
    const fromClients = queued.filter(({ isFromClient }) => isFromClient);
    const fromMembers = queued.filter(({ isFromClient }) => !isFromClient);
    if (random.oneIn(2)) runAll(fromClients.splice(0));
    runAll(fromMembers);
    runAll(fromClients);
    runDueTick();
    if (this.epoch === epoch) this.enter(() => {});
  }

  tickWhenAwake(): void {
    if (this.asleep) this.#tickDue = true;
    else this.#deps.tick();
  }

  /** Schedules a check of the process after one of its promises has done work. */
  scheduleCheck(): void {
    if (this.#isCheckDue) return;
    this.#isCheckDue = true;
    this.after(0, () => {
      this.#isCheckDue = false;
      this.#inBackground(() => {});
    });
  }

  /** Runs storage work, even if no server is running. Queues it while the process sleeps. */
  #inBackground(fn: () => void): void {
    if (this.asleep) this.#queued.push({ fn: () => this.#deps.step(fn), isFromClient: false });
    else this.#deps.step(fn);
  }

  /** Schedules the turn and the disk's work that a step has made necessary. */
  scheduleWork(needsTurn: boolean): void {
    const { schedule, random } = this.#deps;
    if (needsTurn && this.#machine.host !== undefined && !this.#turnDue) {
      this.#turnDue = true;
      const busyMs = this.#machine.host.thread.busyMs();
      const workedMs = this.#machine.slowdown * Math.max(0, busyMs - this.#busyMs);
      this.#busyMs = busyMs;
      this.after(this.#machine.turnMs + workedMs + random.below(1500) / 1000, () => {
        this.#turnDue = false;
        this.#endTurn();
      });
    }
    if (!this.#diskDue && !this.#machine.world.disk.idle) {
      this.#diskDue = true;
      const stalledMs = Math.max(0, this.#machine.diskStallsToMs - schedule.nowMs);
      this.after(stalledMs + this.#machine.diskMs * (0.3 + random.below(1000) / 700), () => {
        this.#diskDue = false;
        this.#inBackground(() => this.#machine.world.disk.turn());
      });
    }
  }

  #endTurn(): void {
    const { host } = this.#machine;
    if (this.asleep) this.enter(() => {});
    else if (host !== undefined && !this.isClosing) this.#deps.step(() => this.#wakeAfter(host.endTurn()), false);
  }

  /** Schedules one turn at the earliest time that any sleeping task has requested. */
  #wakeAfter(restMs: number): void {
    const { nowMs } = this.#deps.schedule;
    const atMs = nowMs + Math.max(0.1, restMs / this.#machine.world.clockRate);
    if (atMs >= this.#wakeAtMs) return;
    this.#wakeAtMs = atMs;
    this.after(atMs - nowMs, () => {
      if (this.#wakeAtMs !== atMs) return;
      this.#wakeAtMs = Number.POSITIVE_INFINITY;
      this.enter(() => {});
    });
  }

  /** Runs `fn` after `ms`, unless the epoch has ended by then. */
  after(ms: number, fn: () => void): void {
    const { epoch } = this;
    this.#deps.schedule.after(ms, () => {
      if (this.epoch === epoch) fn();
    });
  }
}
