/**
 * A worker's reference-counted lease. Unless the caller supplied it, it is revoked once the worker and its items are
 * finished.
 */
import { defaultTtlSeconds, type Lease, type LockOptions, type Namespace, retry } from '../../client/index.js';

export class WorkerLease {
  readonly lease: Lease;
  readonly #isOwn: boolean;
  #references = 1;

  private constructor(lease: Lease, isOwn: boolean) {
    this.lease = lease;
    this.#isOwn = isOwn;
  }

  static async create(etcd: Namespace, { lease, ttlSeconds, signal }: LockOptions): Promise<WorkerLease> {
    if (lease !== undefined) return new WorkerLease(lease, false);
    return new WorkerLease(await retry(() => etcd.lease(ttlSeconds ?? defaultTtlSeconds, { signal }), signal), true);
  }

  /** Adds a reference to the lease. Returns an idempotent function that releases it. */
  retain(): () => Promise<void> {
    this.#references++;
    let released: Promise<void> | undefined;
    return () => {
      released ??= this.release();
      return released;
    };
  }

  async release(): Promise<void> {
    // Ignore a failed revocation, because the lease is unused and will expire.
    if (--this.#references === 0 && this.#isOwn)
      await this.lease.finishBeforeClose(this.lease.revoke()).catch(() => {});
  }
}
