/**
 * Pending membership changes. Unlike other proposals, they wait for a leader as long as their client does. Once the
 * client has canceled, a change is not proposed to a later leader, because the client may have changed its mind.
 *
 * Raft silently drops a change while an earlier one is pending, so changes need a timeout once they are proposed.
 */
import type { Outcome } from '../../apply/outcome.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ErrorName } from '../../wire/errors.js';
import type { ConfChange } from '../../wire/raftpb/types.js';
import { type ProposalWaiter, rejectIfStale } from '../ports/member-api.js';
import { Proposals } from './proposals.js';
import type { RequestIds } from './request-ids.js';

/**
 * Limits the size of a member's record (mostly URLs), because all records must fit in one snapshot message and in one
 * response to a joining member.
 */
export const memberBytesMax = 64 * 1024;

const requestIdOf = ({ id }: ConfChange): number => Number(BigInt.asUintN(48, id));

export class ConfChangeProposals {
  readonly #ids: RequestIds;
  readonly #waiting = new Proposals(Number.POSITIVE_INFINITY);
  /** Changes that raft has not taken yet. */
  #queued: ConfChange[] = [];
  /** When each change was proposed to raft, by request id. */
  readonly #proposedMs = new Map<number, number>();

  constructor(ids: RequestIds) {
    this.#ids = ids;
  }

  get count(): number {
    return this.#waiting.count;
  }

  add(change: Omit<ConfChange, 'id'>, waiter: ProposalWaiter, nowMs: number): void {
    if (rejectIfStale(waiter, nowMs)) return;
    if ((change.context?.length ?? 0) > memberBytesMax) return waiter.failed('requestTooLarge');
    const id = this.#ids.next();
    this.#waiting.register(id, waiter, nowMs);
    this.#queued.push({ ...change, id: (BigInt(this.#ids.prefix) << 48n) | BigInt(id) });
  }

  /** Gives the changes to raft. Those that raft rejects stay here. */
  offer(node: RawNode, nowMs: number): void {
    if (this.#queued.length === 0) return;
    for (const change of this.#queued.splice(0)) {
      if (this.#waiting.dropIfAbandoned(requestIdOf(change), nowMs)) continue;
      if (node.proposeConfChange(change) === undefined) this.#proposedMs.set(requestIdOf(change), nowMs);
      else this.#queued.push(change);
    }
  }

  /** Fails the changes that raft took before `beforeMs`. Their outcome is unknown. */
  expire(beforeMs: number): void {
    for (const [id, takenMs] of this.#proposedMs) {
      if (takenMs > beforeMs) return;
      this.#proposedMs.delete(id);
      this.#waiting.failed(id, 'timeout');
    }
  }

  applied(id: number, outcome: Outcome): void {
    this.#waiting.applied(id, outcome);
  }

  dropCanceled(): void {
    if (this.#waiting.count === 0) return;
    this.#waiting.dropCanceled();
    this.#queued = this.#queued.filter((change) => this.#waiting.has(requestIdOf(change)));
  }

  failAll(error: ErrorName): void {
    this.#waiting.failAll(error);
  }
}
