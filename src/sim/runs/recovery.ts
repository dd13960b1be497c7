/**
 * Ends all faults of a simulated cluster, and checks that it recovers within a limited time: there is a leader, all
 * requests get a response, all members and watches catch up, and all leases end.
 */
import { noMember } from '../../base/ids.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import { storeLease } from '../../v2/marker-leases.js';
import { assert, assertEq } from '../checkers/checker.js';
import { debtOf } from '../checkers/debt.js';
import { Inspection } from '../checkers/inspection.js';
import { checkMember } from '../checkers/member-state.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import type { SimCluster } from './cluster.js';

/** An election takes one or two seconds, and the first one may end without a leader. */
const leaderWithinMs = 20_000;
/** Requests sent while faults are injected time out after some seconds. The rest of the time is for catching up. */
const idleWithinMs = 60_000;
/** How many revisions are read from each member. Each member gets a different sample. */
const revisionsMax = 6;
/** The longest lease ends within this time, because nothing renews leases any more. */
const leasesEndWithinMs = 25_000;

export class Recovery {
  readonly #cluster: SimCluster;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  /** Runs the checks. With disk damage, inspects only repaired members and does not wait for leases to expire. */
  async run(): Promise<void> {
    const { network, clients, checker } = this.#cluster;
    this.#cluster.healing = true;
    network.openAll();
    Object.assign(network.quality, { latencyMs: 1, lossOneIn: 0, duplicateOneIn: 0 });
    for (const machine of this.#cluster.machines) {
      machine.world.disk.fails = () => undefined;
      machine.world.disk.crashAtCall = Number.POSITIVE_INFINITY;
      machine.world.disk.capacityBytes = Number.POSITIVE_INFINITY;
      machine.world.failingReads = machine.world.readsFailUntilMs = 0;
      machine.diskMs = 0.3;
      machine.diskStallsToMs = machine.turnMs = machine.slowdown = 0;
      machine.wake();
      if (!machine.up && !machine.retired) machine.start();
    }
    const hasLeader = () => this.#members().some(({ host }) => host?.assembled.member.isLeader);
    // An election may need members that have been added but not started yet.
    await this.#until(
      () => {
        this.#cluster.operator.startAdded();
        return hasLeader();
      },
      'a leader',
      // Allow more time with disk damage, because members first confirm and repair it one at a time.
      this.#cluster.plan.damagesDisks ? idleWithinMs : leaderWithinMs,
    );
    await this.#until(() => this.#cluster.operator.reconcile(), 'a machine for each member');
    // Keep reconciling: a damaged member may still be lost, which blocks other repairs until it is removed.
    const awaitResponses = () =>
      this.#until(
        () =>
          this.#cluster.operator.reconcile() &&
          this.#isIdle() &&
          !clients.waiting &&
          this.#cluster.workloadWaits().length === 0,
        'clients that have been answered, and members at rest',
      );
    const endOfRefusals = 'the end of all refusals for space';
    // This comes first, because a new read replica may need a lease before it serves.
    await this.#until(() => this.#cluster.operator.reconcile() && !checker.model.hasSpaceAlarm, endOfRefusals);
    await awaitResponses();
    // Members measure their free space once a second, and then tell each other.
    const measuredMs = checker.mayLackSpace ? this.#cluster.nowMs + 2000 : 0;
    await this.#until(() => this.#cluster.nowMs >= measuredMs && !this.#lacksSpace(), endOfRefusals);
    await awaitResponses();
    await this.#probe();
    await awaitResponses();
    await this.#until(() => clients.watches.all.every((watch) => watch.caughtUp), 'watches that have seen all');
    await this.#until(() => this.#cluster.v2?.isIdle !== false, 'users of the v2 store that know of all events');
    const settle = () => this.#until(() => this.#isIdle(), 'members at rest');
    await settle();
    this.#checkSameState();
    const { damagesDisks } = this.#cluster.plan;
    for (const { host, world } of this.#members()) {
      if (host === undefined || (damagesDisks && world.counts.rebuilds === 0)) continue;
      const until = (condition: () => boolean, what: string) => this.#until(condition, what);
      const enter = (fn: () => void) => this.#cluster.enter(host, fn);
      await new Inspection(host, checker, this.#cluster.random, { until, settle, enter, revisionsMax }).run();
      await this.#cluster.v2?.inspect(host, until);
    }
    for (const machine of this.#members()) {
      // A removal that was still pending may end the process meanwhile.
      const debt = () => machine.host && debtOf(machine.host, machine.world);
      assert(
        await this.#cluster.schedule.run(idleWithinMs, () => debt() === undefined),
        () => `debt is left at rest: ${debt()}`,
      );
      const leftover = () => machine.host?.invariants.leftover;
      // A membership change that was lost waits until the operator gives up.
      const isDrained = () => this.#cluster.operator.reconcile() && leftover() === undefined;
      assert(
        await this.#cluster.schedule.run(idleWithinMs, isDrained),
        () => `invariant: ${leftover()} are left at rest`,
      );
    }
    if (damagesDisks) return;
    const isForV2 = (lease: bigint) => lease >> 48n === storeLease >> 48n;
    await this.#until(
      () => [...checker.model.leases.keys()].every(isForV2),
      'the end of all leases',
      leasesEndWithinMs,
    );
    await this.#cluster.v2?.expireAll((condition, what) => this.#until(condition, what));
    await settle();
    this.#checkSameState();
  }

  #lacksSpace(): boolean {
    return (
      this.#cluster.checker.model.hasSpaceAlarm ||
      this.#cluster.serving.some(({ assembled }) => assembled.counters.server.rejectsGrowth > 0)
    );
  }

  /** Checks that writes succeed again. They continue until the debt has been checked under load at least once. */
  async #probe(): Promise<void> {
    const { checker, debt } = this.#cluster;
    const { revision } = checker;
    checker.mayLackSpace = false;
    this.#cluster.isProbing = true;
    await this.#until(() => checker.revision > revision && debt.checks > 0, 'writes after the end of the faults');
    this.#cluster.isProbing = false;
  }

  async #until(condition: () => boolean, what: string, withinMs = idleWithinMs): Promise<void> {
    assert(
      await this.#cluster.schedule.run(withinMs, condition),
      () => `timed out waiting for: ${what}\n${this.#cluster.dump()}`,
    );
  }

  /** Returns the machines of the cluster's members, according to the member that has applied most. */
  #members(): readonly Machine[] {
    const { membership } = this.#cluster;
    return this.#cluster.machines.filter(
      ({ id, retired }) => !retired && (membership === undefined || membership.member(id) !== undefined),
    );
  }

  #isIdle(): boolean {
    return this.#members().every(
      ({ host, isStopping, world }) =>
        !world.isDamaged &&
        host?.ready === true &&
        !isStopping &&
        host.isQuiet &&
        host.assembled.member.applied === this.#cluster.checker.lastIndex &&
        isSettled(host),
    );
  }

  /** Checks that all members have the same state. */
  #checkSameState(): void {
    for (const { host } of this.#members()) {
      if (host === undefined) continue;
      checkMember(this.#cluster.checker.model, host, 'at rest');
      assertEq('applied', String(host.assembled.member.applied), String(this.#cluster.checker.lastIndex));
      const alarms = host.assembled.alarms.list(AlarmType.NONE).map(({ alarm }) => AlarmType[alarm]);
      assertEq('alarms', alarms.join(), '');
      assertEq('revision', String(host.assembled.member.revision), String(this.#cluster.checker.revision));
    }
  }
}

/** Whether the member knows the leader, and no leadership transfer, which would fail requests, is in progress. */
function isSettled({ assembled }: SimHost): boolean {
  const { raft } = assembled.node;
  return raft.lead !== noMember && raft.leadTransferee === noMember;
}
