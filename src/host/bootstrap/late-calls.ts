/**
 * Stops a member that has founded or restored a cluster of one, if its old cluster calls only afterwards. The peers may
 * have been down, or a DNS record, a sidecar or a firewall rule may have come up after the member.
 */
import type { MemberId } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { HttpHead } from '../../http/message.js';
import { callerOf, describeCaller } from './peer-states.js';
import type { RecordFile } from './record-file.js';

/** After this, a call is more likely a wrong URL in another cluster, which must not stop a server that is in use. */
const watchMs = 15 * 60_000;

type Members = Pick<MembershipStore, 'list' | 'member' | 'isRemoved'>;

export class LateCalls {
  readonly #callers = new Set<MemberId>();
  #callersNeeded = 1;
  #endMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly record: Pick<RecordFile, 'read' | 'write' | 'remove'>,
    private readonly nowMs = () => performance.now(),
  ) {}

  /** Call this at the first start of a cluster of one. `callersNeeded` different callers then stop the member. */
  watch(callersNeeded: number): void {
    this.#callersNeeded = callersNeeded;
    this.#endMs = this.nowMs() + watchMs;
  }

  /** Throws if the request shows that the member belongs to an older cluster. */
  checkRequest(head: HttpHead, members: Members): void {
    if (this.nowMs() > this.#endMs) return;
    // The cluster ID proves nothing, because the old cluster may have been founded with the same flags. But a sole
    // member knows every member of its own cluster, since it has applied each addition itself.
    const caller = callerOf(head);
    if (caller === undefined || members.list().length > 1) return;
    if (members.member(caller.id) !== undefined || members.isRemoved(caller.id)) return;
    if (this.#callers.add(caller.id).size < this.#callersNeeded) return;
    this.#endMs = Number.NEGATIVE_INFINITY;
    this.record.write(describeCaller(caller));
    throw calledError(describeCaller(caller));
  }

  /** Throws if an earlier process was stopped by a call, unless the operator has chosen the new cluster. */
  checkRestart(allowsAbsent: boolean): void {
    const caller = this.record.read();
    if (caller === undefined) return;
    if (!allowsAbsent) throw calledError(caller);
    this.record.remove();
  }
}

const calledError = (caller: string): Unservable =>
  new Unservable(
    `this member began a new cluster of one, but ${caller} still expects a member at its peer URL`,
    'check --data-dir, and keep this directory if clients have written to it. If the old data is lost, see "Replace a member" in docs/how-to/recovery.md. Only if the new cluster is intended, stop the caller or remove this member from its cluster, and start once with --allow-absent-members',
  );
