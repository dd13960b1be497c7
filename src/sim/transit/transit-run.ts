/**
 * One seed of a member whose budget for bytes in transit is far too small for its clients. They use the real gRPC
 * transport, and are fast, slow, or stall. Meanwhile the store is compacted, the memory limit changes, and the member
 * may have to install a snapshot.
 *
 * Each violation begins with the name of its property:
 *
 *     bound       the budget counts all that is buffered, and stays within its limits
 *     exact       every response and event equals the model's, and none is missing or out of order
 *     watchEnds   a watch ends only if a compaction has removed what it needed
 *     small       small calls and renewals never wait
 *     stalled     a stalled holder keeps others waiting no longer than the contract says, even if it pings and renews
 *     needless    a new call is refused only if it does not fit, and a running one only if others wait for its memory
 *     cutOff      a reader that advances is never cut off, and a slow sender only while others wait for a full lane
 *     turns       clients that wait take turns, and every call ends
 *     refusal     an error says truly whether to retry
 *     leak        in the end the budget is empty, and no revision is pinned
 */
import { utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { WatchOutbox } from '../../rpc/watch-outbox.js';
import { ServerCall } from '../../wire/grpc/server-call.js';
import { defaultSendLimits } from '../../wire/http2/limits.js';
import { transitSizes } from '../../wire/transit/budget.js';
import { Runtime } from '../applications/runtime.js';
import { assert } from '../checkers/checker.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import { ScriptedCluster } from '../runs/scripted-cluster.js';
import { type Sizes, withSizes } from '../runs/sizes.js';
import { BudgetChecker } from './budget-checker.js';
import type { SimConnection } from './connection.js';
import { leaseId, listedLeases } from './kv-user.js';
import type { Scene } from './scene.js';
import type { TransitTotals } from './totals.js';
import { User } from './user.js';

const [kib, mib] = [2 ** 10, 2 ** 20];
const limitsBytes = [mib / 2, mib, 2 * mib, 4 * mib, 16 * mib];
const loadMs = 20_000;
const pollMs = 100;

/** Plants a mistake, which lasts as long as the runtime. */
export type TransitPlant = (runtime: Runtime) => void;

/** Throws if the member breaks a property. Adds what the run has reached to `totals`. */
export function simulateTransit(seed: number, totals: TransitTotals, plant?: TransitPlant): Promise<void> {
  const random = new Random(seed);
  return withSizes(drawSizes(random), async () => {
    const cluster = await ScriptedCluster.start(seed, {
      size: random.oneIn(5) ? 3 : 1,
      member: { maxRequestBytes: 96 * kib },
      world: { blockBytes: 16 * kib, fileBytes: mib, segmentBytes: mib, progressNotifyMs: 600_000 },
    });
    {
      using runtime = new Runtime({ schedule: cluster.schedule, random: random.fork(), originMs: 0, connect() {} });
      // A sixteenth of the real sizes.
      runtime.replace(transitSizes, { smallBytes: 256, mediumBytes: 8 * kib, partBytes: 4 * kib, limitBytesMin: 0 });
      runtime.replace(transitSizes, { tightPartBytes: 128 });
      runtime.replace(defaultSendLimits, { queueBytesMax: 4 * kib, outputBytesMax: 16 * kib });
      plant?.(runtime);
      await new TransitRun(cluster, runtime, random, totals).play();
    }
    await cluster.end();
  });
}

function drawSizes(random: Random): Sizes {
  return {
    work: { inlineRangeBytes: 8 * kib, bufferedTxnBytes: random.pick([kib, 64 * kib]) },
    watch: {
      // Only the largest of these makes responses that are sent in fragments.
      bytesMax: random.pick([16 * kib, 64 * kib, mib]),
      valuesMax: random.pick([2, 2000]),
      encodedMax: random.pick([1, 1000]),
      liveEventsMax: random.pick([1, 500]),
    },
  };
}

class TransitRun {
  readonly #cluster: ScriptedCluster;
  readonly #machine: Machine;
  readonly #host: SimHost;
  readonly #scene: Scene;
  readonly #connections = new Set<SimConnection>();
  readonly #checker: BudgetChecker;
  #users: User[] = [];
  #limitBytes: number;
  #isOver = false;

  constructor(cluster: ScriptedCluster, runtime: Runtime, random: Random, totals: TransitTotals) {
    const { schedule, checker, machines } = cluster;
    this.#cluster = cluster;
    this.#machine = machines.length > 1 ? cluster.follower : cluster.leader;
    this.#host = cluster.hostOf(this.#machine);
    this.#scene = {
      schedule,
      random,
      checker,
      totals,
      isCongested: random.oneIn(2),
      finalChecks: [],
      disruptedUntilMs: 0,
      isEnding: false,
    };
    this.#checker = new BudgetChecker(this.#host.server.services.transit, this.#connections, this.#scene);
    this.#limitBytes = this.#drawLimit();
    // Only the budget sees this limit, because the rest of a member cannot run in so little memory.
    Object.defineProperty(this.#host.assembled.budget, 'limitBytes', { get: () => this.#limitBytes, set() {} });
    cluster.onActivity = (machine) => {
      if (machine === this.#machine) for (const connection of this.#connections) connection.flush();
    };
    const { resume } = WatchOutbox.prototype;
    runtime.replace(WatchOutbox.prototype, {
      resume() {
        totals.rereads++;
        if (this.call instanceof ServerCall && this.call.unsentPartBytes > 0) totals.rereadsInMessage++;
        resume.call(this);
      },
    });
  }

  async play(): Promise<void> {
    const cluster = this.#cluster;
    const { random } = this.#scene;
    await this.#grantLeases();
    await cluster.run(500);
    this.#poll();
    this.#connect(true);
    const [users, compacts] = [this.#scene.isCongested ? 14 : random.pick([4, 7, 14]), random.oneIn(2)];
    const installsAtMs = cluster.machines.length > 1 ? 1000 * random.below(loadMs / 1000) : -1;
    for (let ms = 0; ms < loadMs; ms += 1000) {
      while (this.#users.length < users) this.#connect(false);
      if (random.oneIn(10)) this.#changeLimit();
      if (compacts && random.oneIn(4)) this.#compact();
      if (ms === installsAtMs) await this.#install();
      await cluster.run(1000);
    }
    await this.#finish();
  }

  async #grantLeases(): Promise<void> {
    const cluster = this.#cluster;
    const { kv, leases } = cluster.clientOf(cluster.leader);
    for (const id of [leaseId, ...listedLeases.map(({ id }) => id)]) leases.grant(id, 3600);
    await cluster.awaitResponses();
    for (const { id, keys } of listedLeases) for (const key of keys) kv.put({ key: utf8(key), lease: id });
    await cluster.awaitResponses();
  }

  #connect(isModest: boolean): void {
    const user = new User(this.#machine, this.#scene, isModest);
    this.#users.push(user);
    this.#connections.add(user.connection);
  }

  #poll(): void {
    if (this.#isOver) return;
    for (const connection of this.#connections) if (connection.isClosed) this.#connections.delete(connection);
    this.#users = this.#users.filter(({ connection }) => !connection.isClosed);
    this.#machine.enter(() => {
      for (const connection of this.#connections) connection.tick();
    });
    this.#checker.check();
    this.#scene.schedule.after(pollMs, () => this.#poll());
  }

  #drawLimit(): number {
    const { random, isCongested } = this.#scene;
    return random.pick(isCongested ? limitsBytes.slice(0, 2) : limitsBytes);
  }

  #changeLimit(): void {
    this.#limitBytes = this.#drawLimit();
    this.#scene.totals.limitChanges++;
  }

  #compact(): void {
    const { checker, random, totals } = this.#scene;
    const revision = checker.revision - random.pick([0, 10, 50]);
    if (revision <= Math.max(1, checker.model.store.compacted)) return;
    this.#cluster.clientOf(this.#cluster.leader).kv.compact(revision, false);
    totals.compactions++;
  }

  async #install(): Promise<void> {
    const [cluster, scene] = [this.#cluster, this.#scene];
    const before = cluster.checker.received;
    scene.disruptedUntilMs = Number.POSITIVE_INFINITY;
    await cluster.fallBehind(this.#machine);
    cluster.network.openAll();
    const { lastIndex } = cluster.checker;
    await cluster.until(() => this.#host.assembled.member.applied >= lastIndex, 'the member to catch up');
    scene.disruptedUntilMs = scene.schedule.nowMs + 2000;
    scene.totals.installs += cluster.checker.received - before;
  }

  async #finish(): Promise<void> {
    const [cluster, scene] = [this.#cluster, this.#scene];
    const { budget } = this.#checker;
    scene.isEnding = true;
    for (const connection of this.#connections) connection.speedUp();
    const isDone = () => this.#users.every((user) => user.isDone);
    for (let seconds = 0; seconds < 60 && !isDone(); seconds++) await cluster.run(1000);
    for (const { isDone, connection } of this.#users)
      assert(isDone, () => `turns: a client still waits a minute after the load has ended:\n${connection.describe()}`);
    for (const user of this.#users) user.cancelWatches();
    const { pins } = this.#host.assembled.store;
    for (let seconds = 0; seconds < 15 && budget.usedBytes + pins.size > 0; seconds++) await cluster.run(1000);
    // The connections are still open, because closing them would hide what they have leaked.
    assert(budget.usedBytes === 0, () => `leak: ${budget.usedBytes} bytes are counted without any call`);
    assert(pins.size === 0, () => `leak: ${pins.size} revisions are pinned without any call`);
    for (const connection of this.#connections) connection.close();
    this.#isOver = true;
    assert(budget.connections === 0, () => `leak: ${budget.connections} closed connections are counted`);
    await cluster.settle();
    for (const check of scene.finalChecks) check();
  }
}
