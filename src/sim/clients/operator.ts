/**
 * The operator of a simulated cluster. While faults occur, it adds members and learners, promotes and removes members,
 * replaces those that have lost their disk, and moves leadership. It uses the RPCs of a real operator, and is as
 * careful as one should be:
 *
 *     a member is started once it is in the membership store
 *     a disk is destroyed only while all other members have theirs, and its member is the next one to be removed
 */
import { create, type DescMessage, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { MemberId } from '../../base/ids.js';
import type { Random } from '../../base/random.js';
import type { Member as ClusterMember } from '../../cluster/member.js';
import {
  MemberAddRequestSchema,
  MemberPromoteRequestSchema,
  MemberRemoveRequestSchema,
  MemberUpdateRequestSchema,
  MoveLeaderRequestSchema,
} from '../../gen/etcdserverpb/rpc_pb.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import type { Wait } from '../checkers/waits.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import type { SimCluster } from '../runs/cluster.js';
import type { Workload } from '../workloads/workload.js';

const membersMax = 7;
/** The server sets no deadline for membership changes, so the operator cancels them after this long. */
const timeoutMs = 10_000;
/** After this time a removal has either been applied or been lost. */
const removalSettleMs = 15_000;

export interface OperatorPlan {
  /**
   * Which changes the operator makes. `learners` changes only learners, and `downToOne` keeps one to three voters. Both
   * make one change at a time, often starting the next as soon as the previous one returns.
   */
  readonly changes: 'any' | 'learners' | 'downToOne';
  /** The mean time between two changes. With 0, the membership never changes. */
  readonly everyMs: number;
  readonly keepsDisks?: boolean;
}

interface PendingChange {
  readonly host: SimHost;
  readonly call: RecordingCall;
  readonly done: () => void;
  readonly sinceMs: number;
}

export class Operator implements Workload {
  readonly counts = { added: 0, promoted: 0, removed: 0, lost: 0, moved: 0 };
  readonly #cluster: SimCluster;
  readonly #random: Random;
  readonly #plan: OperatorPlan;
  #calls: PendingChange[] = [];
  #nameCount: number;
  /** When a removal was last requested. */
  #lastRemovalMs = Number.NEGATIVE_INFINITY;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#random = cluster.random.fork();
    this.#nameCount = cluster.machines.length;
    this.#plan = cluster.plan.operator;
    if (this.#plan.everyMs === 0) return;
    cluster.every(this.#plan.everyMs, () => {
      this.#reapCalls();
      this.startAdded();
      this.#step();
    });
  }

  poll(host: SimHost): void {
    if (this.#plan.changes === 'any' || !this.#calls.some((each) => each.host === host && each.call.ended)) return;
    this.#reapCalls();
    if (this.#random.oneIn(2)) this.#cluster.schedule.after(1, () => this.#cluster.healing || this.#step());
  }

  waits(): Wait[] {
    const open = this.#plan.changes === 'learners' ? this.#calls.filter(({ call }) => !call.ended) : [];
    return open.map(({ call, sinceMs }) => ({ what: `a call of ${call.path}`, sinceMs }));
  }

  leave(host: SimHost): void {
    for (const { call, done } of this.#calls.filter((each) => each.host === host)) if (call.status?.code === 0) done();
    this.#calls = this.#calls.filter((each) => each.host !== host);
  }

  /** Finishes pending changes after the faults. Returns true once every member has a working machine. */
  reconcile(): boolean {
    this.#reapCalls();
    this.startAdded();
    const lost = this.#findLostMachine();
    if (lost !== undefined && this.#calls.length === 0) this.#remove(lost.id);
    return lost === undefined;
  }

  #reapCalls(): void {
    for (const { call, done } of this.#calls) if (call.status?.code === 0) done();
    const { nowMs } = this.#cluster;
    for (const { call, sinceMs } of this.#calls) if (!call.ended && nowMs >= sinceMs + timeoutMs) call.cancel();
    this.#calls = this.#calls.filter(({ call }) => !call.ended);
  }

  /** Starts the members that are in the store but do not have a machine yet. */
  startAdded(): void {
    const cluster = this.#cluster;
    for (const member of cluster.membership?.list() ?? []) {
      if (cluster.machine(member.id) !== undefined) continue;
      const name = `m${++this.#nameCount}`;
      cluster.add({ ...member, name }, [], cluster.membership?.list() ?? []).start();
    }
  }

  #step(): void {
    const random = this.#random;
    const { membership, leader } = this.#cluster;
    if (membership === undefined || this.#calls.length > 5) return;
    const members = membership.list();
    if (members.length === 0) return;
    const voters = members.filter(({ isLearner }) => !isLearner);
    const learners = members.filter(({ isLearner }) => isLearner);
    const lost = this.#findLostMachine();
    if (this.#plan.changes !== 'any') return this.#makeOneChange(voters, learners);
    const roll = random.below(12);
    if (lost !== undefined && roll < 6) this.#remove(lost.id);
    else if (learners.length < this.#cluster.plan.replicas && members.length < membersMax) this.#add(true);
    else if (roll < 3 && members.length < membersMax) this.#add(random.oneIn(2));
    else if (roll < 5 && learners.length > 0) this.#promote(random.pick(learners).id);
    else if (roll < 6 && lost === undefined && voters.length >= 3) this.#destroyOneOf(voters);
    else if (roll < 9 && lost === undefined && voters.length >= 3) {
      const victim = leader !== undefined && random.oneIn(2) ? leader.id : random.pick(members).id;
      this.#remove(victim);
    } else if (roll < 11 && leader !== undefined) this.#moveLeader(random.pick(voters).id);
    else this.#update(random.pick(members));
  }

  #makeOneChange(voters: readonly ClusterMember[], [learner]: readonly ClusterMember[]): void {
    const random = this.#random;
    const { leader } = this.#cluster;
    const changesVoters = this.#plan.changes === 'downToOne';
    const { nowMs, plan } = this.#cluster;
    // A member that does not respond must not hold up all changes of learners.
    const waitsMs = changesVoters || plan.isHealthy ? timeoutMs : 300;
    if (this.#calls.some(({ sinceMs }) => nowMs < sinceMs + waitsMs)) return;
    if (random.oneIn(6)) this.#update(random.pick(voters));
    else if (learner !== undefined && changesVoters && !random.oneIn(4)) this.#promote(learner.id);
    else if (learner !== undefined) this.#remove(learner.id);
    else if (!changesVoters || random.below(3) >= 2 * voters.length - 3) this.#add(!changesVoters || random.oneIn(2));
    else if (voters.length > 2) this.#remove(random.pick(voters).id);
    else if (leader !== undefined) this.#shrinkToLeader(leader, voters);
  }

  /** Removes and destroys the other voter. Asks the leader, because only the survivor can confirm the removal. */
  #shrinkToLeader({ id, host }: Machine, voters: readonly ClusterMember[]): void {
    const other = this.#cluster.machine(voters.find((voter) => voter.id !== id)?.id ?? id);
    if (other !== undefined) this.#remove(other.id, host, () => other.destroy());
  }

  /** Destroys the disk of one voter, together with its machine. */
  #destroyOneOf(voters: readonly ClusterMember[]): void {
    // If a removal is still in progress, the quorum could lose two members.
    if (this.#plan.keepsDisks || this.#cluster.nowMs - this.#lastRemovalMs < removalSettleMs) return;
    const machine = this.#cluster.machine(this.#random.pick(voters).id);
    if (machine === undefined) return;
    this.counts.lost++;
    machine.destroy();
  }

  /** Returns a machine that will never start again although its member is still in the store. */
  #findLostMachine(): Machine | undefined {
    const { membership, machines } = this.#cluster;
    return machines.find(({ id, retired }) => retired && membership?.member(id) !== undefined);
  }

  #add(isLearner: boolean): void {
    const peerURLs = [`http://added${this.#nameCount}-${this.#random.below(1 << 20)}:2380`];
    this.#request('Cluster/MemberAdd', MemberAddRequestSchema, { peerURLs, isLearner }, () => this.counts.added++);
  }

  #promote(ID: MemberId): void {
    this.#request('Cluster/MemberPromote', MemberPromoteRequestSchema, { ID }, () => this.counts.promoted++);
  }

  #remove(ID: MemberId, host?: SimHost, removed = () => {}): void {
    this.#lastRemovalMs = this.#cluster.nowMs;
    this.#cluster.removals.add(ID);
    const done = () => {
      this.counts.removed++;
      this.#cluster.schedule.after(0, removed);
    };
    this.#request('Cluster/MemberRemove', MemberRemoveRequestSchema, { ID }, done, host);
  }

  #update({ id, peerUrls }: ClusterMember): void {
    const peerURLs = [`${peerUrls[0]?.split('?')[0]}`];
    this.#request('Cluster/MemberUpdate', MemberUpdateRequestSchema, { ID: id, peerURLs }, () => {});
  }

  #moveLeader(targetID: MemberId): void {
    const host = this.#cluster.leader?.host;
    if (host !== undefined)
      this.#request('Maintenance/MoveLeader', MoveLeaderRequestSchema, { targetID }, () => this.counts.moved++, host);
  }

  #request<Q extends DescMessage>(
    name: string,
    schema: Q,
    request: MessageInitShape<Q>,
    done: () => void,
    host = this.#cluster.randomHost(this.#random),
  ): void {
    if (host === undefined) return;
    const bytes = toBinary(schema, create(schema, request));
    this.#cluster.enter(host, () => {
      const call = host.call(`/etcdserverpb.${name}`);
      this.#calls.push({ host, call, done, sinceMs: this.#cluster.nowMs });
      call.write(bytes);
    });
  }
}
