/**
 * The leases whose revocation is committed but not yet applied here. Followers commit ahead of a leader with a slow
 * disk, so a client may already have seen such a revocation.
 */
import { requestField } from '../../apply/request-field.js';
import { check } from '../../base/check.js';
import type { LeaseId } from '../../base/ids.js';
import { LeaseRevokeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { RaftLog } from '../../raft/raft-log.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import type { LocalMember } from '../local/local-member.js';

export type UnappliedLog = Pick<RaftLog, 'committed' | 'slice'>;

export class PendingRevocations {
  readonly #member: Pick<LocalMember, 'applied'>;
  readonly #log: UnappliedLog;
  readonly #request = new InternalRaftRequest();
  /** The index of each lease's newest revocation, oldest first. */
  readonly #indexes = new Map<LeaseId, number>();
  /** Committed entries never change, so each is decoded once. */
  #scannedIndex = 0;

  constructor(member: Pick<LocalMember, 'applied'>, log: UnappliedLog) {
    this.#member = member;
    this.#log = log;
  }

  /** Call this only on a leader that has applied an entry of its term, and so has all later entries in memory. */
  has(id: LeaseId): boolean {
    const { applied } = this.#member;
    const log = this.#log;
    for (const [revoked, index] of this.#indexes) {
      if (index > applied) break;
      this.#indexes.delete(revoked);
    }
    const first = Math.max(applied, this.#scannedIndex) + 1;
    if (first <= log.committed) {
      const entries = log.slice(first, log.committed + 1, Number.POSITIVE_INFINITY);
      check(typeof entries !== 'string' && entries.at(-1)?.index === log.committed, 'unapplied entries are in memory');
      for (const entry of entries) this.#scan(entry);
      this.#scannedIndex = log.committed;
    }
    return this.#indexes.has(id);
  }

  #scan({ type, index, data }: Entry): void {
    const request = this.#request;
    if (type !== entryType.normal) return;
    request.decode(data, 0, data.length);
    if (request.field !== requestField.leaseRevoke) return;
    const decoded = decodeGenerated(LeaseRevokeRequestSchema, request.bytes, request.start, request.end);
    if (!decoded.ok) return;
    const id = decoded.message.ID as LeaseId;
    this.#indexes.delete(id);
    this.#indexes.set(id, index);
  }
}
