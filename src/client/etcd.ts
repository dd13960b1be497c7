/** A client of a cluster. `connect` makes one. */
import { kvService } from '../gen/api.js';
import { Auth } from './admin/auth.js';
import { Cluster } from './admin/cluster.js';
import { Maintenance } from './admin/maintenance.js';
import { CallSites } from './call-sites.js';
import type { Caller, CallOptions } from './caller.js';
import { Monitor } from './channel/monitor.js';
import { Intercepted, type Interceptor } from './interceptors.js';
import type { Key } from './kv/keys.js';
import { revisionOf } from './kv/requests.js';
import { wholeSpace } from './kv/space.js';
import { LeaseKeeper } from './lease/keeper.js';
import { Namespace } from './namespace.js';
import { OrderedReads } from './ordered-reads.js';
import { WatchHub } from './watch/hub.js';

/** A `Caller` that can be closed. */
export interface ClosableCaller extends Caller {
  /** Without one, the client reports no events. */
  readonly monitor?: Monitor;
  close(): void;
}

export interface EtcdOptions {
  /**
   * Every key of this client begins with these characters, and the program does not see them: keys, watches, locks and
   * the rest, as with `etcd.namespace(...)`. Only `auth` names whole keys.
   */
  readonly namespace?: Key | undefined;
  /**
   * Reads never show an older state than what this client has seen before. Without it, those with `serializable` can, when
   * the next member answers. With it, they need a leader in such a moment. Default: false.
   */
  readonly ordered?: boolean | undefined;
  /** Functions that wrap each call and stream, to add headers, to measure or to log. */
  readonly interceptors?: readonly Interceptor[] | undefined;
}

export class Etcd extends Namespace implements AsyncDisposable {
  readonly #channel: ClosableCaller;

  constructor(channel: ClosableCaller, { namespace = '', ordered = false, interceptors }: EtcdOptions = {}) {
    const intercepted = new Intercepted(channel, interceptors);
    const caller = new CallSites(ordered ? new OrderedReads(intercepted) : intercepted);
    const { monitor = new Monitor() } = channel;
    const parts = { caller, monitor, watches: new WatchHub(caller, monitor), keeper: new LeaseKeeper(caller, monitor) };
    monitor.on('historyReset', (error) => {
      parts.keeper.reset(error);
      parts.watches.reset(error);
    });
    super(parts, wholeSpace.inner(namespace, wholeSpace.codec));
    this.#channel = channel;
  }

  /** The members of the cluster. */
  get cluster(): Cluster {
    return new Cluster(this.parts.caller);
  }

  /** The state of single members, backups and alarms. */
  get maintenance(): Maintenance {
    return new Maintenance(this.parts.caller);
  }

  /** Users, roles, and what they may do. */
  get auth(): Auth {
    return new Auth(this.parts.caller);
  }

  /**
   * Forgets the history before `revision`. The state at this revision stays readable. With `physical`, the answer comes
   * when the space is free for new data.
   */
  async compact(revision: number, options: { readonly physical?: boolean } & CallOptions = {}): Promise<void> {
    await this.parts.caller.call(
      kvService.compact,
      { revision: revisionOf(revision), physical: options.physical },
      options,
    );
  }

  /**
   * Ends all watches and calls, and closes the connections. Leases, and the locks that depend on them, are not revoked:
   * they end after their time. Release them before, so that others need not wait.
   *
   * If a wait for a lock was just given up, this waits up to a second until its key is deleted.
   */
  async close(): Promise<void> {
    const { watches, keeper } = this.parts;
    watches.close();
    // Only removals that have begun by now are waited for. Ending the leases begins others.
    const removed = keeper.removals.finished();
    keeper.close();
    // A lease may be granted meanwhile, and its timer would keep the process alive.
    if (removed !== undefined) await removed.finally(() => keeper.close());
    this.#channel.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
