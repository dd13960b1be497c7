/**
 * Checks the liveness of a raft cluster: without faults, a leader must soon commit a proposal, and all members that it
 * tracks must apply it. One case is exempt, because it is a known limitation of etcd's raft: see `#isStranded`.
 *
 * Removed members keep ticking. A member that does not know of its removal campaigns, and may be the only one that can
 * win.
 */
import { utf8 } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { MemberId } from '../../base/ids.js';
import type { Configuration } from '../../raft/configuration.js';
import type { RawNode } from '../../raft/index.js';
import * as joint from '../../raft/quorum/joint.js';

export interface ClusterNode {
  readonly id: MemberId;
  readonly node: RawNode;
  readonly storage: { readonly applied: number };
}

/** A cluster whose faults have ended. */
export interface FaultlessCluster {
  readonly members: readonly ClusterNode[];
  /** The configuration at the highest index that any node has applied. */
  newestConfig(): Configuration;
  /** Lets every node do its pending work, and delivers the messages in flight. */
  settle(): void;
  restart(id: MemberId): void;
}

const roundsPerTick = 12;

export class Liveness {
  readonly #cluster: FaultlessCluster;
  readonly #electionTicks: number;
  /** The proposal that must be committed, with the term of the leader that accepted it. */
  #proposed: { readonly term: number } | undefined;

  constructor(cluster: FaultlessCluster, electionTicks: number) {
    this.#cluster = cluster;
    this.#electionTicks = electionTicks;
  }

  /** Runs the cluster for at most 40 election timeouts. */
  run(): 'live' | 'stranded' | 'dead' {
    for (let tick = 1; tick <= 40 * this.#electionTicks; tick++) {
      for (const member of this.#cluster.members) this.#tick(member, tick);
      for (let round = 0; round < roundsPerTick; round++) this.#cluster.settle();
      if (this.#isLive()) return 'live';
    }
    return this.#isStranded() ? 'stranded' : 'dead';
  }

  /**
   * Ticks a node. A removed leader is restarted after a while, as an etcd server would exit, because it accepts no
   * proposals and would otherwise lead forever.
   */
  #tick({ id, node }: ClusterNode, tick: number): void {
    const { raft } = node;
    const isRemoved = raft.role === 'leader' && raft.tracker.get(raft.id) === undefined;
    if (isRemoved && tick % this.#electionTicks === 0) this.#cluster.restart(id);
    else node.tick();
  }

  #isLive(): boolean {
    const { voters, outgoing, learners } = this.#cluster.newestConfig();
    const members = [...voters, ...outgoing, ...learners];
    // A removed node may still consider itself the leader. That does no harm.
    const leader = this.#cluster.members.find(({ id, node }) => node.raft.role === 'leader' && members.includes(id));
    if (leader === undefined) return false;
    const { log, tracker, term } = leader.node.raft;
    if (term !== this.#proposed?.term) {
      if (leader.node.propose([utf8('healed')]) === undefined) this.#proposed = { term };
      return false;
    }
    const caughtUp = tracker.progresses.every(({ id }) => this.#member(id).storage.applied >= log.lastIndex());
    return caughtUp && log.committed === log.lastIndex();
  }

  /**
   * Whether a membership change has deadlocked elections. etcd's raft uses a new configuration once it is applied,
   * whereas thesis 4.1 uses it once it is written. A leader that removes or demotes itself may therefore be the only
   * one to know that the change is committed. If it then crashes or steps down, the others still need its vote, and it
   * withholds that vote as long as its log is longer than theirs. All clocks have advanced, so no lease prevents a
   * vote, and only the logs decide.
   */
  #isStranded(): boolean {
    const { voters, outgoing } = this.#cluster.newestConfig();
    const current = new Set([...voters, ...outgoing]);
    const { members } = this.#cluster;
    return (
      !members.some(({ node }) => node.raft.role === 'leader') &&
      !members.some((member) => this.#couldWin(member, () => false)) &&
      members.some((member) => this.#couldWin(member, (id) => !current.has(id)))
    );
  }

  /**
   * Whether a quorum of the candidate's configuration would vote for it. Members for which `alwaysVotes` returns true
   * vote for it regardless of their logs.
   */
  #couldWin({ node }: ClusterNode, alwaysVotes: (id: MemberId) => boolean): boolean {
    const { log, tracker, promotable } = node.raft;
    const grants = (id: MemberId) => {
      const other = this.#member(id).node.raft.log;
      return alwaysVotes(id) || other.isUpToDate(log.lastIndex(), log.lastTerm());
    };
    const { voters, outgoing } = tracker.configuration;
    return promotable && joint.voteResult(voters.map(grants), outgoing.map(grants)) === 'won';
  }

  #member(id: MemberId): ClusterNode {
    const member = this.#cluster.members.find((each) => each.id === id);
    check(member !== undefined, `node ${id} exists`);
    return member;
  }
}
