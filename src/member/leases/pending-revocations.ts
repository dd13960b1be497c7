/**
 * The leases whose revocation is committed but not yet applied here. Followers commit ahead of a leader with a slow
 * disk, so a client may already have seen such a revocation.
 */
import { requestField } from '../../apply/request-field.js';
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { LeaseId } from '../../base/ids.js';
import { LeaseGrantRequestSchema, LeaseRevokeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { RaftLog } from '../../raft/raft-log.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { InternalRaftRequest } from '../../wire/messages/raft-request.js';
import { type Entry, entryType } from '../../wire/raftpb/types.js';
import type { LocalMember } from '../local/local-member.js';

export type UnappliedLog = Pick<RaftLog, 'committed' | 'slice' | 'lastIndex'>;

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

  /**
   * Returns, for each entry that is about to enter the log, whether it is a revocation that must be dropped.
   *
   * An entry names a lease only by its ID, which clients may use again. While commits are slow, this can happen:
   *
   * 1. Lease 7 expires.
   * 2. Its client revokes it, and grants a new lease 7. Neither entry is applied yet.
   * 3. The leader proposes its own revocation of lease 7, which would delete the new lease and its keys.
   */
  findOutdated(queued: readonly Bytes[], isExpired: (id: LeaseId) => boolean): boolean[] {
    const [revoked, grantedAgain] = [new Set<LeaseId>(), new Set<LeaseId>()];
    const visit = (data: Bytes): LeaseId | undefined => {
      const change = this.#decode(data);
      if (change?.isGrant === false) revoked.add(change.id);
      else if (change !== undefined && revoked.has(change.id)) grantedAgain.add(change.id);
      return change?.isGrant === false ? change.id : undefined;
    };
    const log = this.#log;
    const uncommitted = log.slice(log.committed + 1, log.lastIndex() + 1, Number.POSITIVE_INFINITY);
    check(typeof uncommitted !== 'string', 'uncommitted entries are in memory');
    for (const { type, data } of uncommitted) if (type === entryType.normal) visit(data);
    return queued.map((data) => {
      const id = visit(data);
      if (id === undefined) return false;
      const isStillExpired = !grantedAgain.has(id) && isExpired(id);
      return !isStillExpired || this.has(id);
    });
  }

  #scan({ type, index, data }: Entry): void {
    const change = type === entryType.normal ? this.#decode(data) : undefined;
    if (change === undefined || change.isGrant) return;
    this.#indexes.delete(change.id);
    this.#indexes.set(change.id, index);
  }

  /** Returns the lease that an entry grants or revokes. */
  #decode(data: Bytes): { readonly id: LeaseId; readonly isGrant: boolean } | undefined {
    const request = this.#request;
    request.decode(data, 0, data.length);
    const isGrant = request.field === requestField.leaseGrant;
    if (!isGrant && request.field !== requestField.leaseRevoke) return undefined;
    const schema = isGrant ? LeaseGrantRequestSchema : LeaseRevokeRequestSchema;
    const decoded = decodeGenerated(schema, request.bytes, request.start, request.end);
    return decoded.ok ? { id: decoded.message.ID as LeaseId, isGrant } : undefined;
  }
}
