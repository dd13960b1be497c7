/** A client process that keeps the member busy, and misbehaves in the way that its seed chooses. */
import type { Machine } from '../machine/machine.js';
import { SimConnection } from './connection.js';
import { KvUser } from './kv-user.js';
import type { Scene } from './scene.js';
import { WatchUser } from './watch-user.js';

const fast = Number.POSITIVE_INFINITY;
const mixedLinks = [[fast], [fast, 200_000, 20_000]];
const slowLinks = [
  [fast, 20_000],
  [20_000, 5000],
];
const stallsMs = [200, 1000, 4000, 9000];
/** A member disconnects a client that pings more often than every 5 s. */
const pingEveryMs = 6000;
/** Taken off a stream's window, it keeps the client from sending. */
const withheldBytes = 2 ** 30;

export class User {
  readonly connection: SimConnection;
  readonly #kv: KvUser;
  readonly #scene: Scene;
  readonly #callsMax: number;
  readonly #stalls: boolean;
  #watches: WatchUser[] = [];
  #pingedMs = Number.NEGATIVE_INFINITY;

  /** A modest user makes only small calls, one at a time, over a fast link. */
  constructor(machine: Machine, scene: Scene, isModest = false) {
    const { random, schedule } = scene;
    const speeds = isModest ? [fast] : random.pick(scene.isCongested ? slowLinks : mixedLinks);
    this.connection = new SimConnection(machine, schedule, {
      upBytesPerSecond: random.pick(speeds),
      downBytesPerSecond: random.pick(speeds),
      windowBytes: random.pick([2000, 65_535, 1 << 20]),
      isSecure: random.oneIn(4),
    });
    this.#scene = scene;
    this.#kv = new KvUser(this.connection, scene, isModest);
    this.#callsMax = isModest ? 1 : random.pick([1, 4, 16]);
    this.#stalls = random.oneIn(2);
    this.#repeat(isModest ? () => this.#kv.calls.size === 0 && this.#kv.small() : () => this.#act());
  }

  get isDone(): boolean {
    return this.#kv.calls.size === 0 && this.#watches.every(({ isCaughtUp }) => isCaughtUp);
  }

  #repeat(step: () => void): void {
    const { schedule, random } = this.#scene;
    schedule.after(random.below(800), () => {
      if (this.#scene.isEnding || this.connection.isClosed) return;
      if (!this.connection.client.http2.open) return this.connection.close();
      const { frozenSinceMs, idleSinceMs } = this.connection;
      if (frozenSinceMs === undefined && idleSinceMs === undefined) step();
      else if (frozenSinceMs === undefined) this.#heartbeat();
      this.#repeat(step);
    });
  }

  #act(): void {
    const { random } = this.#scene;
    const kv = this.#kv;
    this.#watches = this.#watches.filter(({ call }) => !call.ended);
    if (this.#watches.length < 2 && random.oneIn(8)) this.#watches.push(new WatchUser(this.connection, this.#scene));
    if (this.#watches.length > 0 && random.oneIn(12)) random.pick(this.#watches).change();
    if (random.oneIn(3)) kv.small();
    const kind = random.pick(['put', 'put', 'put', 'range', 'range', 'txn', 'listLease', 'listLease'] as const);
    for (let count = random.pick([0, 1, 1, 1, 8]); count > 0 && kv.calls.size < this.#callsMax; count--) kv[kind]();
    if (random.oneIn(60)) kv.delete();
    if (random.oneIn(20)) this.#scene.schedule.after(random.below(20), () => this.#drawCall()?.cancel());
    if (random.oneIn(100)) this.#scene.schedule.after(random.below(20), () => this.connection.close());
    if (this.#stalls && random.oneIn(4)) this.#scene.schedule.after(random.below(5), () => this.#stall());
  }

  #heartbeat(): void {
    this.#kv.renew();
    const { nowMs } = this.#scene.schedule;
    if (nowMs - this.#pingedMs < pingEveryMs) return;
    this.#pingedMs = nowMs;
    this.connection.client.http2.sender.ping(new Uint8Array(8), 0, false);
  }

  /** Stops reading and sending for all open calls, while pings and renewals go on. */
  #idle(ms: number): void {
    const { schedule } = this.#scene;
    const { connection } = this;
    const calls = [...this.#kv.calls, ...this.#watches.map(({ call }) => call)];
    connection.idleSinceMs = schedule.nowMs;
    connection.hasStalled = true;
    for (const call of calls) {
      call.state = 'stalled';
      call.sendWindow -= withheldBytes;
      call.pause();
    }
    schedule.after(ms, () => {
      connection.idleSinceMs = undefined;
      for (const call of calls) {
        call.sendWindow += withheldBytes;
        call.resume();
      }
      if (!connection.isClosed) connection.client.http2.sender.pump();
    });
  }

  #drawCall() {
    const calls = [...this.#kv.calls, ...this.#watches.map(({ call }) => call)];
    return calls.length === 0 ? undefined : this.#scene.random.pick(calls);
  }

  /** Freezes the process, neglects all its calls, or stops reading one. */
  #stall(): void {
    const { random, schedule, isEnding } = this.#scene;
    const { connection } = this;
    const call = this.#drawCall();
    if (isEnding || call === undefined || connection.idleSinceMs !== undefined) return;
    if (random.oneIn(3)) return this.#idle(random.pick([4000, 12_000]));
    const isFreeze = random.oneIn(3);
    connection.hasStalled = true;
    for (const each of isFreeze ? this.#kv.calls : [call]) each.state = 'stalled';
    if (isFreeze) connection.freeze();
    else call.pause();
    schedule.after(random.pick(stallsMs), () => (isFreeze ? connection.thaw() : call.resume()));
  }

  cancelWatches(): void {
    for (const { call } of this.#watches) call.cancel();
  }
}
