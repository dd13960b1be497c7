/** The public interface of a test member. */
import type { Etcd } from '../client/etcd.js';
import type { Fault } from './fault.js';

export interface TestMemberOptions {
  /** Serves TLS. Clients must trust the member's `ca`. */
  readonly secure?: boolean;
}

export interface TestMember extends AsyncDisposable {
  /** The endpoint for the program under test. It works with any etcd client. */
  readonly url: string;
  /** The CA certificate of a secure member, as PEM. Undefined without TLS. */
  readonly ca: string | undefined;
  /** A client for the test's own setup and assertions. Injected network faults do not affect it. */
  readonly client: Etcd;

  /** Closes all current connections. Clients can reconnect immediately. */
  dropConnections(): void;
  /** Closes all connections and rejects new ones, until the fault ends. */
  disconnect(): Promise<Fault>;
  /** Keeps connections open, but holds back all traffic until the fault ends. */
  hang(): Promise<Fault>;
  /** Delays each response by the given time. */
  slowDown(ms: number): Promise<Fault>;
  /** Simulates a lost quorum. The member has no leader, so it serves no writes or linearizable reads. */
  loseLeader(): Promise<Fault>;
  /** Simulates an exhausted quota. Writes fail with `noSpace`, but reads and deletes still work. */
  fillUp(): Promise<Fault>;
  /**
   * Expires a lease, or by default all leases, and deletes the attached keys. If you pass a `Lease`, its holder is
   * notified immediately. Otherwise it finds out at its next renewal, within a third of the TTL.
   */
  expire(lease?: bigint | { readonly id: bigint }): Promise<void>;
  /**
   * Compacts all history. A watch that is behind cannot catch up. Returns the oldest revision that can still be read.
   */
  compact(): Promise<number>;

  /** Stops the member, closes its client and discards the data. */
  close(): Promise<void>;
}
