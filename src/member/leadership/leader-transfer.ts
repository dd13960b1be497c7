/**
 * Transfers leadership, because a client requests it or because this leader is stopping. Raft does not report a failed
 * transfer, so each waiter waits until the new leader is known or it times out.
 */
import type { AlarmStore } from '../../apply/alarm-store.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { printDuration } from '../../base/text/go-text.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { RawNode } from '../../raft/raw-node.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { LocalMember } from '../local/local-member.js';
import type { RaftLoop } from '../local/raft-loop.js';
import type { AppendTimes } from '../peers/append-times.js';
import { backgroundContext, type Waiter } from '../ports/member-api.js';
import type { Peers } from '../ports/peers.js';
import type { OutgoingSnapshots } from '../snapshot/outgoing-snapshots.js';

export interface TransferWaiter extends Waiter {
  /** An operator requested the transfer with `move-leader`, so priorities do not undo it at once. */
  readonly isOperator?: true;
  moved(): void;
}

interface Transfer {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly waiter: TransferWaiter;
  readonly startedMs: number;
  readonly isForShutdown: boolean;
  readonly untilMs: number;
}

export interface TransferDeps {
  readonly member: Pick<
    LocalMember,
    'memberId' | 'leader' | 'isLeader' | 'isTransferring' | 'committed' | 'requestTimeoutMs' | 'nowMs'
  >;
  readonly node: Pick<RawNode, 'status'>;
  readonly loop: Pick<RaftLoop, 'transferLeader'>;
  readonly appendTimes: Pick<AppendTimes, 'latestMs'>;
  readonly snapshotSends: Pick<OutgoingSnapshots, 'mayBeInstalling'>;
  readonly members: MembershipStore;
  readonly peers: Peers;
  readonly alarms: Pick<AlarmStore, 'corrupt'>;
  readonly log: Logger;
  readonly heartbeatMs: number;
}

export class LeaderTransfer {
  readonly #deps: TransferDeps;
  #pending: Transfer[] = [];
  /** Shutdowns that have transferred leadership, and linger to forward proposals that are still arriving. */
  readonly #lingering: { readonly untilMs: number; readonly done: () => void }[] = [];

  constructor(deps: TransferDeps) {
    this.#deps = deps;
  }

  /** Transfers leadership from this member to the voter `to`. Fails at the deadline `untilMs`. */
  move(to: MemberId, untilMs: number, waiter: TransferWaiter): void {
    const { member, members } = this.#deps;
    if (!member.isLeader) return waiter.failed('notLeader');
    const target = members.member(to);
    if (target === undefined || target.isLearner) return waiter.failed('badLeaderTransferee');
    this.#start({ from: member.leader, to, waiter, startedMs: member.nowMs(), untilMs, isForShutdown: false });
  }

  #start(transfer: Transfer): void {
    const { member, loop, log } = this.#deps;
    log.info('leadership transfer starting', {
      'local-member-id': idToHex(member.memberId),
      'current-leader-member-id': idToHex(transfer.from),
      'transferee-member-id': idToHex(transfer.to),
    });
    this.#pending.push(transfer);
    loop.transferLeader(transfer.to, transfer.waiter.isOperator);
    this.#finishSucceeded();
  }

  /** Called when the leader has changed or is lost, and regularly for the timeouts. */
  tick(nowMs: number): void {
    while ((this.#lingering[0]?.untilMs ?? Number.POSITIVE_INFINITY) <= nowMs) this.#lingering.shift()?.done();
    if (this.#pending.length === 0) return;
    this.#pending = this.#pending.filter(({ waiter }) => !waiter.context.canceled);
    this.#finishSucceeded();
    const { peers, member } = this.#deps;
    const hasRaftGivenUp = () => member.isLeader && !member.isTransferring;
    for (const transfer of this.#pending) {
      if (transfer.untilMs <= nowMs) this.#fail(transfer, 'timeoutLeaderTransfer');
      // If members stop together, the transferee may have exited already. Do not wait for it until the timeout.
      else if (transfer.isForShutdown && peers.activeSinceMs(transfer.to) === undefined)
        this.#fail(transfer, 'unhealthy');
      else if (transfer.isForShutdown && hasRaftGivenUp()) this.#fail(transfer, 'timeoutLeaderTransfer');
    }
  }

  #fail(transfer: Transfer, error: ErrorName): void {
    this.#pending = this.#pending.filter((other) => other !== transfer);
    transfer.waiter.failed(error);
  }

  #finishSucceeded(): void {
    const { member, log } = this.#deps;
    for (const transfer of this.#pending.filter(({ to }) => to === member.leader)) {
      this.#pending = this.#pending.filter((other) => other !== transfer);
      log.info('leadership transfer finished', {
        'local-member-id': idToHex(member.memberId),
        'old-leader-member-id': idToHex(transfer.from),
        'new-leader-member-id': idToHex(transfer.to),
        took: printDuration(member.nowMs() - transfer.startedMs),
      });
      transfer.waiter.moved();
    }
  }

  /**
   * Transfers leadership before shutdown, trying each connected voter in turn. The member then lingers briefly to
   * forward proposals in flight. `canLead` narrows the choice.
   */
  beforeStop(done: () => void, canLead = (_id: MemberId) => true): void {
    const { member, members, log } = this.#deps;
    const local = { 'local-member-id': idToHex(member.memberId) };
    const ids = { ...local, 'current-leader-member-id': idToHex(member.leader) };
    const voters = members.list().filter(({ isLearner }) => !isLearner);
    if (!member.isLeader) {
      log.info('skipped leadership transfer; local server is not leader', ids);
      return done();
    }
    if (voters.length < 2) {
      log.info('skipped leadership transfer for single voting member cluster', ids);
      return done();
    }
    const untilMs = member.nowMs() + member.requestTimeoutMs;
    const untried = new Set(voters.map(({ id }) => id).filter(canLead));
    const attempt = (error: ErrorName): void => {
      const startedMs = member.nowMs();
      const to = startedMs < untilMs ? this.#chooseTransferee(untried) : undefined;
      if (to === undefined) {
        log.warn('leadership transfer failed', { ...local, error: errors[error].text });
        return done();
      }
      untried.delete(to);
      const moved = () => {
        const lingerMs = Math.max(this.#deps.heartbeatMs, member.nowMs() - startedMs);
        this.#lingering.push({ untilMs: member.nowMs() + lingerMs, done });
      };
      const waiter = { context: backgroundContext, moved, failed: attempt };
      this.#start({ from: member.leader, to, waiter, startedMs, untilMs, isForShutdown: true });
    };
    attempt('unhealthy');
  }

  /**
   * Picks a connected voter: first one that keeps up and is not installing a snapshot, then by priority, then by log
   * length. As in etcd, ties go to the one that has been connected longest.
   *
   * Priority counts only among voters that keep up. A CORRUPT alarm disables it, because the preferred voter may be the
   * corrupt one, and as leader it would spread its data through snapshots.
   */
  #chooseTransferee(ids: ReadonlySet<MemberId>): MemberId | undefined {
    const { member, node, appendTimes, snapshotSends, peers, alarms, heartbeatMs } = this.#deps;
    const connected = node.status().progress.flatMap(({ id, match, next }) => {
      const sinceMs = peers.activeSinceMs(id);
      const isAboutToAcknowledge = () => next > member.committed && appendTimes.latestMs(id) <= heartbeatMs;
      const keepsUp = match >= member.committed || isAboutToAcknowledge();
      const priority = keepsUp && !alarms.corrupt ? peers.priorityOf(id) : -Number.MAX_VALUE;
      const rank = keepsUp ? 2 - Number(snapshotSends.mayBeInstalling(id)) : 0;
      return sinceMs === undefined || !ids.has(id) ? [] : [{ id, rank, priority, match, sinceMs }];
    });
    connected.sort((a, b) => b.rank - a.rank || b.priority - a.priority || b.match - a.match || a.sinceMs - b.sinceMs);
    return connected[0]?.id;
  }
}
