/** What a test can do with its member. */
import type { Etcd } from '../client/etcd.js';
import type { Fault } from './fault.js';

export interface TestMemberOptions {
  /** The member speaks TLS, and `ca` is what its clients must trust. */
  readonly secure?: boolean;
}

export interface TestMember extends AsyncDisposable {
  /** For the program that you test, whatever client it uses. */
  readonly url: string;
  /** The certificate of the CA behind a secure member, as PEM. Otherwise it is undefined. */
  readonly ca: string | undefined;
  /** For the test itself. Faults of the network do not reach it. */
  readonly client: Etcd;

  /** Ends all connections, once. Clients can connect again at once. */
  dropConnections(): void;
  /** Ends all connections, and every new one. */
  disconnect(): Promise<Fault>;
  /** Connections stay open, but nothing goes through. Afterwards, everything arrives late. */
  hang(): Promise<Fault>;
  /** Each answer takes this much longer. */
  slowDown(ms: number): Promise<Fault>;
  /** The member has no leader, as if most members of its cluster were gone. It accepts no writes or ordinary reads. */
  loseLeader(): Promise<Fault>;
  /** The quota for data is used up. Writes are refused with `noSpace`; reads and deletions work. */
  fillUp(): Promise<Fault>;
  /**
   * Ends a lease with its keys, as if its time had passed. By default it ends all of them. The holder learns it at once if
   * you pass its `Lease`, and otherwise when it renews the lease, after a third of the time.
   */
  expire(lease?: bigint | { readonly id: bigint }): Promise<void>;
  /** Forgets all history. A watch that is behind cannot catch up. Returns the oldest revision that can still be read. */
  compact(): Promise<number>;

  /** Ends the member and its client, and forgets the data. */
  close(): Promise<void>;
}
