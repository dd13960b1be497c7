/** The lease of a worker. If it serves nothing else, it ends with the last item that was taken with it. */
import { defaultTtlSeconds, type Lease, type LockOptions, type Namespace, retry } from '../../client/index.js';

export class WorkerLease {
  readonly lease: Lease;
  readonly #isOwn: boolean;
  #users = 1;

  private constructor(lease: Lease, isOwn: boolean) {
    this.lease = lease;
    this.#isOwn = isOwn;
  }

  static async begin(etcd: Namespace, { lease, ttlSeconds, signal }: LockOptions): Promise<WorkerLease> {
    if (lease !== undefined) return new WorkerLease(lease, false);
    return new WorkerLease(await retry(() => etcd.lease(ttlSeconds ?? defaultTtlSeconds, { signal }), signal), true);
  }

  /** Returns a function for leaving again, which counts once however often it is called. */
  join(): () => Promise<void> {
    this.#users++;
    let left: Promise<void> | undefined;
    return () => {
      left ??= this.leave();
      return left;
    };
  }

  async leave(): Promise<void> {
    // If it cannot be revoked, it ends by itself, and nothing depends on it any more.
    if (--this.#users === 0 && this.#isOwn) await this.lease.finishBeforeClose(this.lease.revoke()).catch(() => {});
  }
}
