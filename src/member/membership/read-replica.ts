/**
 * The tasks that are specific to a read replica.
 *
 * A follower forgets its leader when it campaigns, and then rejects require-leader requests. A learner never campaigns,
 * so a replica forgets a leader that has sent nothing for an election timeout.
 *
 * v2 writes fail while a published member does not keep the v2 store. The voters may grant a new replica's marker lease
 * late, or not at all if they run etcd. So the replica catches up, and waits for its marker, before it publishes itself.
 */
import { noMember } from '../../base/ids.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { MemberOptions } from '../config/options.js';
import type { V2Tasks } from '../leases/v2-tasks.js';
import type { LocalMember } from '../local/local-member.js';
import type { RaftLoop } from '../local/raft-loop.js';
import { backgroundContext } from '../ports/member-api.js';
import type { ClusterEvents } from '../state/cluster-events.js';

export interface ReadReplicaDeps {
  readonly member: Pick<LocalMember, 'memberId' | 'leader' | 'readIndex'>;
  readonly node: Pick<RawNode, 'silentTicks'>;
  readonly loop: Pick<RaftLoop, 'forgetLeader'>;
  readonly members: Pick<MembershipStore, 'member'>;
  readonly events: Pick<ClusterEvents, 'isReadReplica'>;
  readonly v2: Pick<V2Tasks, 'isSettled'>;
}

export class ReadReplica {
  readonly #deps: ReadReplicaDeps;
  readonly #electionTicks: number;
  #catchUp: 'behind' | 'reading' | 'done' = 'behind';

  constructor({ electionMs, heartbeatMs }: Pick<MemberOptions, 'electionMs' | 'heartbeatMs'>, deps: ReadReplicaDeps) {
    this.#deps = deps;
    this.#electionTicks = Math.floor(electionMs / heartbeatMs);
  }

  /** Whether this member may publish itself yet. Must not be read during a snapshot restore. */
  get mayPublish(): boolean {
    return !this.#isNew || (this.#catchUp === 'done' && this.#deps.v2.isSettled);
  }

  get #isNew(): boolean {
    const { member, members, events } = this.#deps;
    return events.isReadReplica && (members.member(member.memberId)?.name ?? '') === '';
  }

  tick(): void {
    const { member, node, loop, events } = this.#deps;
    if (!events.isReadReplica || member.leader === noMember) return;
    if (node.silentTicks >= this.#electionTicks) return loop.forgetLeader();
    if (this.#catchUp !== 'behind' || !this.#isNew) return;
    this.#catchUp = 'reading';
    member.readIndex({
      context: backgroundContext,
      confirmed: () => {
        this.#catchUp = 'done';
      },
      failed: () => {
        this.#catchUp = 'behind';
      },
    });
  }
}
