/**
 * A machine in a simulated cluster: whether a process runs on it, and when that process does its work.
 *
 *     down -> [start] -> up -> [pause] -> asleep -> [wake] -> up -> [power fails, killed, disk fails, removed] -> down
 *     down -> [start finds damage] -> rebuilding -> [repaired, refused, or any of these] -> down
 *
 * Input for a sleeping process is queued, like bytes in a socket. The process checks its timers only after it wakes,
 * when all of them are late.
 */
import { check } from '../base/check.js';
import type { MemberId } from '../base/ids.js';
import type { Random } from '../base/random.js';
import { memberDefaults } from '../member/options.js';
import type { RepairDirectory } from '../member/repair/directory.js';
import { DiskFailure } from '../wire/wal/disk.js';
import { rule } from './checker.js';
import type { ClusterChecker } from './cluster-checker.js';
import { type CrashMode, SimCrash } from './disk.js';
import { SimHost } from './host.js';
import type { NetworkHost, SimNetwork } from './network.js';
import type { PeerProcess } from './peer-process.js';
import { logFolder, repairDirectoryOf, SimDamage, SimRebuild } from './repairs.js';
import type { Schedule } from './schedule.js';
import type { SimWorld } from './world.js';

/** A sleeping process queues at most this much input. The rest is lost with its connections. */
const heldMax = 2000;

const isSegment = (name: string): boolean => name.endsWith('.wal');

export interface MachineParts {
  readonly schedule: Schedule;
  readonly random: Random;
  readonly network: SimNetwork;
  readonly checker: ClusterChecker;
  /** Called when something has happened in the process, so that its output can be read. */
  readonly looked: (host: SimHost) => void;
  readonly begun: (host: SimHost) => void;
  /** Called when a process has ended. `host` is undefined if the process failed to start. */
  readonly ended: (machine: Machine, host: SimHost | undefined, how: ExitReason) => void;
}

interface DeferredAction {
  readonly act: () => void;
  readonly ofClient: boolean;
}

/** `halted` and `repaired` end only a step of a repair. A real process goes on, so the next one starts at once. */
export type ExitReason =
  | 'power failed'
  | 'killed'
  | 'disk failed'
  | 'stopped'
  | 'removed'
  | 'halted'
  | 'repaired'
  | 'refused';

export class Machine implements NetworkHost {
  host: SimHost | undefined;
  life = 0;
  asleep = false;
  /** The member was removed or its disk is lost, so the machine never starts again. */
  retired = false;
  /** The speed of the disk in milliseconds per call. */
  diskMs = 0.3;
  diskStallsToMs = 0;
  readonly #parts: MachineParts;
  #rebuild: SimRebuild | undefined;
  #lives = 0;
  #held: DeferredAction[] = [];
  #tickDue = false;
  #turnDue = false;
  #stoppingLife = -1;
  #restedAtMs = Number.POSITIVE_INFINITY;
  #diskDue = false;

  constructor(
    readonly world: SimWorld,
    parts: MachineParts,
  ) {
    this.#parts = parts;
  }

  get id(): MemberId {
    return this.world.site.own.id;
  }

  get up(): boolean {
    return this.host !== undefined || this.#rebuild !== undefined;
  }

  /** Starts a process. A disk failure or a power failure may end it at once. */
  start(): void {
    check(!this.up && !this.retired, 'one process at a time');
    const { schedule, random } = this.#parts;
    this.life = ++this.#lives;
    this.#held = [];
    this.asleep = this.#tickDue = this.#turnDue = this.#diskDue = false;
    this.#restedAtMs = Number.POSITIVE_INFINITY;
    this.world.nowMs = schedule.nowMs;
    try {
      this.#open(this.world.options.repairs === true ? repairDirectoryOf(this.world) : undefined);
    } catch (error) {
      this.#failed(error);
      return;
    }
    const periodMs = memberDefaults.heartbeatMs / this.world.clockRate;
    this.#tickAfter(random.below(memberDefaults.heartbeatMs), periodMs, this.life);
    this.enter(() => {});
  }

  #open(directory: RepairDirectory | undefined): void {
    const { checker, begun } = this.#parts;
    const { world } = this;
    const assembled = (host: SimHost) => {
      this.host = host;
      begun(host);
      checker.begins(host);
    };
    try {
      const damage = directory?.damageAtStart();
      if (damage !== undefined) throw new SimDamage(damage);
      if (world.isDamaged && directory?.canRepair === false && world.disk.list(logFolder)?.some(isSegment) !== true)
        throw new SimDamage({ cause: 'log', path: logFolder, error: 'there is no log' });
      this.host = new SimHost(world, checker.viewOf(this.id), assembled, directory);
    } catch (error) {
      if (!(error instanceof SimDamage) || directory === undefined) throw error;
      rule(world.isDamaged, () => `a member finds damage where there is none: ${error.message}`);
      // The operator has to replace such a member.
      if (!directory.canRepair) return this.lose();
      directory.begin(error.damage);
      this.#rebuild = new SimRebuild(world, directory);
    }
  }

  deliver(act: (process: PeerProcess) => void): void {
    const rebuild = this.#rebuild;
    if (rebuild === undefined) return this.enter(act);
    this.world.nowMs = this.#parts.schedule.nowMs;
    try {
      act(rebuild);
      while (rebuild.ending === undefined && this.world.disk.runSoon());
    } catch (error) {
      return this.#failed(error);
    }
    if (rebuild.ending === undefined) this.#arrange(false);
    else this.#end(rebuild.ending, () => this.world.kill());
  }

  hasRemoved(id: MemberId): boolean {
    return this.host?.assembled.members.isRemoved(id) === true;
  }

  /**
   * Runs something in the process, or queues it while the process sleeps. `ofClient`: it comes from a client, not from
   * a member.
   */
  enter(act: (host: SimHost) => void, ofClient = false): void {
    const { host } = this;
    if (host === undefined) return;
    if (!this.asleep) {
      this.#run(() => act(host));
      return;
    }
    if (this.#held.length >= heldMax) return;
    this.#held.push({ act: () => this.#run(() => act(host)), ofClient });
  }

  sleep(): void {
    if (this.host !== undefined) this.asleep = true;
  }

  /** Wakes the process. Queued input and late timers are handled in a random order. */
  wake(): void {
    if (!this.asleep) return;
    this.asleep = false;
    const held = this.#held;
    this.#held = [];
    const { life } = this;
    const { random } = this.#parts;
    const ticks = () => {
      if (this.#tickDue && this.life === life) this.#tick();
      this.#tickDue = false;
    };
    if (random.oneIn(2)) ticks();
    const doAll = (some: readonly DeferredAction[]) => {
      for (const { act } of some) if (this.life === life) act();
    };
    // Each connection keeps its own order, but the order between connections is random.
    const ofClients = held.filter(({ ofClient }) => ofClient);
    const ofMembers = held.filter(({ ofClient }) => !ofClient);
    if (random.oneIn(2)) doAll(ofClients.splice(0));
    doAll(ofMembers);
    doAll(ofClients);
    ticks();
    if (this.life === life) this.enter(() => {});
  }

  powerFails(mode: CrashMode): void {
    this.#end('power failed', () => this.world.crash(mode));
  }

  kill(): void {
    this.#end('killed', () => this.world.kill());
  }

  /** Stops the process in an orderly way: it transfers leadership and makes everything applied durable. */
  stop(): void {
    const { life } = this;
    this.enter((host) => {
      this.#stoppingLife = life;
      host.beforeStop(() =>
        // This must not run inside the member's current call.
        this.#parts.schedule.after(0, () => {
          if (this.life === life) this.#leave(host);
        }),
      );
    });
  }

  /** A transfer of leadership that fails delays a stop by seconds. */
  get isStopping(): boolean {
    return this.life === this.#stoppingLife;
  }

  #leave(host: SimHost): void {
    try {
      // An entry that takes several turns is finished before the process stops.
      try {
        host.stop();
      } finally {
        this.#parts.checker.follow(host);
      }
      this.#end('stopped', () => this.world.kill());
    } catch (error) {
      this.#failed(error);
    }
  }

  /** Destroys the machine and its disk. */
  lose(): void {
    this.retired = true;
    this.kill();
  }

  #end(how: ExitReason, then: () => void): void {
    const { host } = this;
    if (this.life === 0) return;
    this.life = 0;
    this.host = undefined;
    this.#rebuild = undefined;
    this.asleep = false;
    then();
    this.#parts.network.ended(this.id);
    if (how === 'removed') this.retired = true;
    this.#parts.ended(this, host, how);
  }

  /** `more`: this was input and not the end of a turn, so a turn has to follow. */
  #run(act: () => void, more = true): void {
    const { host, life } = this;
    if (host === undefined) return;
    this.world.nowMs = this.#parts.schedule.nowMs;
    try {
      act();
      while (this.world.disk.runSoon());
    } catch (error) {
      this.#parts.looked(host);
      this.#failed(error);
      return;
    }
    this.#parts.checker.look(host);
    this.#parts.looked(host);
    if (this.life !== life) return;
    if (host.removed) return this.#end('removed', () => this.world.kill());
    if (host.assembled.repair.hasHalted) {
      rule(
        this.world.isDamaged,
        () => `a member repairs itself without damage: ${host.assembled.repair.status?.error}`,
      );
      return this.#end('halted', () => this.world.kill());
    }
    if (host.ready) this.world.isDamaged = false;
    this.#arrange(more);
  }

  #failed(error: unknown): void {
    const { random } = this.#parts;
    if (error instanceof SimCrash) this.powerFails(random.pick(['drop', 'keep', 'tear', 'tear']));
    else if (error instanceof DiskFailure) this.#end('disk failed', () => this.world.kill());
    else throw error;
  }

  /** Schedules the work that follows from what has just happened. */
  #arrange(more: boolean): void {
    const { schedule, random } = this.#parts;
    if (more && !this.#turnDue) {
      this.#turnDue = true;
      this.#after(random.below(1500) / 1000, () => {
        this.#turnDue = false;
        this.#endTurn();
      });
    }
    if (!this.#diskDue && !this.world.disk.idle) {
      this.#diskDue = true;
      const stalledMs = Math.max(0, this.diskStallsToMs - schedule.nowMs);
      this.#after(stalledMs + this.diskMs * (0.3 + random.below(1000) / 700), () => {
        this.#diskDue = false;
        this.deliver((running) => running.diskTurn());
      });
    }
  }

  #endTurn(): void {
    const { host } = this;
    if (this.asleep) this.enter(() => {});
    else if (host !== undefined) this.#run(() => this.#restAfter(host.endTurn()), false);
  }

  /** Schedules one turn at the earliest time that any resting work has asked for. */
  #restAfter(restMs: number): void {
    const { nowMs } = this.#parts.schedule;
    const atMs = nowMs + Math.max(0.1, restMs / this.world.clockRate);
    if (atMs >= this.#restedAtMs) return;
    this.#restedAtMs = atMs;
    this.#after(atMs - nowMs, () => {
      if (this.#restedAtMs !== atMs) return;
      this.#restedAtMs = Number.POSITIVE_INFINITY;
      this.enter(() => {});
    });
  }

  #tickAfter(ms: number, periodMs: number, life: number): void {
    this.#parts.schedule.after(ms, () => {
      if (this.life !== life) return;
      this.#tickAfter(periodMs, periodMs, life);
      if (this.asleep) this.#tickDue = true;
      else this.#tick();
    });
  }

  #tick(): void {
    this.deliver((running) => running.tick());
  }

  #after(ms: number, act: () => void): void {
    const { life } = this;
    this.#parts.schedule.after(ms, () => {
      if (this.life === life) act();
    });
  }
}
