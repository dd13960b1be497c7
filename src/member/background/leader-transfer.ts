/**
 * Transfers leadership, because a client requests it or because this leader is stopping. Raft does not report a failed
 * transfer, so each waiter waits until the new leader is known or its time is over.
 */
import { printDuration } from '../../base/go-text.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { MembershipStore } from '../../cluster/store.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { Peers } from '../peers.js';
import type { Replica } from '../replica.js';

export interface TransferWaiter {
  /** Whether the client has gone. */
  gone(): boolean;
  moved(): void;
  failed(error: ErrorName): void;
}

interface Transfer {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly waiter: TransferWaiter;
  readonly beganMs: number;
  readonly beforeStop: boolean;
  readonly untilMs: number;
}

export interface TransferParts {
  readonly member: Replica;
  readonly members: MembershipStore;
  readonly peers: Peers;
  readonly log: Logger;
}

export class LeaderTransfer {
  readonly #parts: TransferParts;
  #waiting: Transfer[] = [];

  constructor(parts: TransferParts) {
    this.#parts = parts;
  }

  /** Transfers leadership from this member to the voter `to`. Fails if that takes until `untilMs`. */
  move(to: MemberId, untilMs: number, waiter: TransferWaiter): void {
    const { member, members } = this.#parts;
    if (!member.isLeader) return waiter.failed('notLeader');
    const target = members.member(to);
    if (target === undefined || target.isLearner) return waiter.failed('badLeaderTransferee');
    this.#begin({ from: member.leader, to, waiter, beganMs: member.nowMs(), untilMs, beforeStop: false });
  }

  #begin(transfer: Transfer): void {
    const { member, log } = this.#parts;
    log.info('leadership transfer starting', {
      'local-member-id': idToHex(member.memberId),
      'current-leader-member-id': idToHex(transfer.from),
      'transferee-member-id': idToHex(transfer.to),
    });
    this.#waiting.push(transfer);
    member.transferLeader(transfer.to);
    this.#look();
  }

  /** Called when the leader has changed or is lost, and regularly for the timeouts. */
  tick(nowMs: number): void {
    if (this.#waiting.length === 0) return;
    this.#waiting = this.#waiting.filter(({ waiter }) => !waiter.gone());
    this.#look();
    const { peers } = this.#parts;
    for (const transfer of this.#waiting) {
      if (transfer.untilMs <= nowMs) this.#fail(transfer, 'timeoutLeaderTransfer');
      // If members stop together, they must not wait for each other.
      else if (transfer.beforeStop && peers.activeSinceMs(transfer.to) === undefined) this.#fail(transfer, 'unhealthy');
    }
  }

  #fail(transfer: Transfer, error: ErrorName): void {
    this.#waiting = this.#waiting.filter((other) => other !== transfer);
    transfer.waiter.failed(error);
  }

  #look(): void {
    const { member, log } = this.#parts;
    for (const transfer of this.#waiting.filter(({ to }) => to === member.leader)) {
      this.#waiting = this.#waiting.filter((other) => other !== transfer);
      log.info('leadership transfer finished', {
        'local-member-id': idToHex(member.memberId),
        'old-leader-member-id': idToHex(transfer.from),
        'new-leader-member-id': idToHex(transfer.to),
        took: printDuration(member.nowMs() - transfer.beganMs),
      });
      transfer.waiter.moved();
    }
  }

  /** Before a leader stops, it transfers leadership to the voter that has been connected for the longest time. */
  beforeStop(done: () => void): void {
    const { member, members, log } = this.#parts;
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
    const failed = (error: ErrorName) => {
      log.warn('leadership transfer failed', { ...local, error: errors[error].text });
      done();
    };
    const to = this.#longestConnected(voters.map(({ id }) => id));
    if (to === undefined) return failed('unhealthy');
    const beganMs = member.nowMs();
    const untilMs = beganMs + member.requestTimeoutMs;
    const waiter = { gone: () => false, moved: done, failed };
    this.#begin({ from: member.leader, to, waiter, beganMs, untilMs, beforeStop: true });
  }

  #longestConnected(ids: readonly MemberId[]): MemberId | undefined {
    let [longest, oldestMs]: [MemberId | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
    for (const id of ids) {
      const sinceMs = this.#parts.peers.activeSinceMs(id);
      if (sinceMs === undefined || sinceMs >= oldestMs) continue;
      [longest, oldestMs] = [id, sinceMs];
    }
    return longest;
  }
}
