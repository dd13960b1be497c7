/** A client of a cluster. `connect` makes one. */

import { kvService } from '../gen/api.js';
import { Auth } from './admin/auth.js';
import { Cluster } from './admin/cluster.js';
import { History } from './admin/history.js';
import { Maintenance } from './admin/maintenance.js';
import { CallSiteCaller } from './call-sites.js';
import type { Caller, CallOptions } from './caller.js';
import { Monitor } from './channel/monitor.js';
import { channelDefaults } from './channel/options.js';
import { InterceptingCaller, type Interceptor } from './interceptors.js';
import type { Key } from './kv/keys.js';
import { revisionOf } from './kv/requests.js';
import { rootSpace } from './kv/space.js';
import { LeaseKeeper } from './lease/keeper.js';
import { checkCloseOptions } from './mistyped-options.js';
import { Namespace } from './namespace.js';
import { OrderedReads } from './ordered-reads.js';
import { WatchHub } from './watch/hub.js';

/** A `Caller` that can be closed. */
export interface ClosableCaller extends Caller {
  /** The source of connection events. If it is missing, the client emits none. */
  readonly monitor?: Monitor;
  /** The default timeout of a call. */
  readonly requestTimeoutMs?: number;
  close(): void;
}

/** The options of a client that do not concern its connections. */
export interface EtcdOptions {
  /**
   * A prefix that is transparently added to every key, including those of watches and locks, as with
   * `etcd.namespace(...)`. The exception is `etcd.auth`: when you grant or revoke a permission, the prefix is not added
   * to the key or range that you pass.
   */
  readonly namespace?: Key | undefined;
  /**
   * Guarantees monotonic reads: a read never returns older state than this client has already seen. Without this
   * option, a `serializable` read can return older state after a failover. With this option, the client detects the
   * stale result and repeats the read as a linearizable one, which needs a leader. Default: false.
   */
  readonly ordered?: boolean | undefined;
  /** Functions that wrap every call and stream, for example to add headers, metrics or logging. */
  readonly interceptors?: readonly Interceptor[] | undefined;
}

/** A client for one cluster, as returned by `connect`. */
export class Etcd extends Namespace implements AsyncDisposable {
  readonly #channel: ClosableCaller;

  constructor(channel: ClosableCaller, { namespace = '', ordered = false, interceptors }: EtcdOptions = {}) {
    const { monitor = new Monitor(), requestTimeoutMs = channelDefaults.requestTimeoutMs } = channel;
    const intercepted = new InterceptingCaller(channel, interceptors);
    const caller = new CallSiteCaller(ordered ? new OrderedReads(intercepted, requestTimeoutMs) : intercepted);
    const parts = {
      caller,
      monitor,
      watches: new WatchHub(caller, monitor),
      keeper: new LeaseKeeper(caller, monitor),
      requestTimeoutMs,
    };
    monitor.on('historyReset', (error) => {
      parts.keeper.reset(error);
      parts.watches.reset(error);
    });
    super(parts, rootSpace.inner(namespace, rootSpace.codec));
    this.#channel = channel;
  }

  /** Manages cluster membership. */
  get cluster(): Cluster {
    return new Cluster(this.parts.caller);
  }

  /** Member status, snapshots and alarms. */
  get maintenance(): Maintenance {
    return new Maintenance(this.parts.caller);
  }

  /** When revisions were written, and by whom. */
  get history(): History {
    return new History(this.parts.caller);
  }

  /** Manages users, roles and permissions. */
  get auth(): Auth {
    return new Auth(this.parts.caller);
  }

  /**
   * Compacts the history before `revision`. The state at that revision remains readable. With `physical`, the call
   * resolves only once the old revisions have been removed from storage.
   */
  async compact(revision: number, options: { readonly physical?: boolean } & CallOptions = {}): Promise<void> {
    await this.parts.caller.call(
      kvService.compact,
      { revision: revisionOf(revision), physical: options.physical },
      options,
    );
  }

  /**
   * Ends all watches and calls, and closes the connections. It does not revoke the client's leases or release its
   * locks, which remain until the leases expire. Revoke the leases and release the locks first, so that other clients
   * do not have to wait for that.
   *
   * If you have just cancelled a wait for a lock, the client may still be deleting your key in its wait queue. `close`
   * waits up to a second for that deletion. It waits up to 10 seconds if a `take` from a Go queue is removing an item
   * or putting it back.
   */
  close(): Promise<void>;
  async close(unexpected?: unknown): Promise<void> {
    checkCloseOptions(unexpected);
    const { watches, keeper } = this.parts;
    watches.close();
    // Wait only for the removals already in progress, not for those that ending the leases will trigger.
    const removed = keeper.removals.finished();
    keeper.close();
    // Close the keeper again afterwards, because the timer of a lease granted meanwhile would keep the process alive.
    if (removed !== undefined) await removed.finally(() => keeper.close());
    this.#channel.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
