/** Runs a member that rejoins its cluster automatically when its data is missing or unusable. */
import type { Logger } from '../../../base/logger.js';
import { finishQuarantine, type MemberFolders, quarantineMember } from '../../../disk/quarantine-member.js';
import type { Server } from '../../../server/server.js';
import { type Host, type HostOptions, startHost } from '../../host.js';
import type { BootstrapContext } from '../bootstrap.js';
import { type Credentials, connectTo } from './admin-client.js';
import { Replacement } from './replacement.js';

export interface ReplacingOptions {
  readonly folders: MemberFolders;
  readonly credentials: Credentials;
  /** If true, a member that finds at startup that it was removed rejoins instead of exiting. */
  readonly rejoins: boolean;
}

/** An earlier start has created a log for a member that is no longer in the cluster. The log has no entries. */
class LogOfAnother extends Error {}

/** Like `startHost`. The data directory must be locked. */
export async function startReplacingHost(options: HostOptions, log: Logger, own: ReplacingOptions): Promise<Host> {
  finishQuarantine(own.folders);
  const replacement = new Replacement({
    log,
    counters: options.counters.server,
    connect: (cluster, member) => connectTo(cluster, member, own.credentials),
  });
  const start = () => startWith(replacement, options, own.folders, log);
  return new ReplacingHost(await start(), { ...own, log, replacement, start });
}

async function startWith(replacement: Replacement, options: HostOptions, folders: MemberFolders, log: Logger) {
  const bootstrap = async (context: BootstrapContext) => {
    const found = await options.bootstrap({ ...context, replacement });
    const { memberId, clusterId } = context.logged ?? found.identity;
    if (memberId !== found.identity.memberId || clusterId !== found.identity.clusterId) throw new LogOfAnother();
    return found;
  };
  for (;;) {
    try {
      return await startHost({ ...options, bootstrap }, log);
    } catch (cause) {
      if (!(cause instanceof LogOfAnother)) throw cause;
      quarantineMember(folders);
    }
  }
}

interface Parts extends ReplacingOptions {
  readonly log: Logger;
  readonly replacement: Replacement;
  start(): Promise<Host>;
}

class ReplacingHost implements Host {
  readonly ready: Promise<void>;
  readonly left: Promise<void>;
  readonly #parts: Parts;
  readonly #stopping = new AbortController();
  #host: Host;

  constructor(host: Host, parts: Parts) {
    this.#host = host;
    this.#parts = parts;
    this.ready = this.#whenReady();
    this.left = this.ready.then(() => Promise.all([this.#host.left, this.#promote()])).then(() => {});
    // A refusal rejects both promises, possibly before a caller awaits them.
    this.left.catch(() => {});
  }

  get server(): Server {
    return this.#host.server;
  }

  get clientUrls(): readonly string[] {
    return this.#host.clientUrls;
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#host.stop();
  }

  async #whenReady(): Promise<void> {
    const { rejoins, folders, log, start } = this.#parts;
    await this.#host.ready;
    if (!rejoins || this.server.assembled.background.publication.done) return;
    await this.#host.left;
    if (this.#stopping.signal.aborted) return;
    const path = quarantineMember(folders);
    log.warn('this member was removed from its cluster; its data is quarantined, and it is rejoining', { path });
    this.#host = await start();
    return this.#whenReady();
  }

  /** Promotes the learner once it has applied its published attributes, which shows that it has caught up. */
  async #promote(): Promise<void> {
    const abort = () => this.#stopping.abort();
    this.#host.left.then(abort, abort);
    // Read once, because there is no server during a repair.
    const { member, members } = this.server.assembled;
    const current = () => ({ id: member.clusterId, members: members.list() });
    await this.#parts.replacement.promote(member.memberId, current, this.#stopping.signal);
  }
}
