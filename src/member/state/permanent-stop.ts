/**
 * Stops a member permanently, usually because it was removed from its cluster. It learns that from its own log, or from
 * a peer that rejects its messages, and its id is never used again.
 *
 * A member also stops if its data contains something that this server version must not serve. It then stops at once and
 * reports why.
 */

import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import type { Unservable } from '../../base/storage/unservable.js';

/** How long a member runs after applying its own removal, so that its peers learn of the commit. Source: etcd. */
const lingerMs = 1000;

/**
 * Logs that a peer reports this member as removed. Unlike etcd, it does not advise deleting the data: a peer started
 * with `--force-new-cluster` reports the same, and may lack this member's latest writes.
 */
export function warnOfReportedRemoval(log: Logger, peer: MemberId, name = ''): void {
  log.warn('a peer reports that this member was removed', {
    'remote-peer-id': idToHex(peer),
    ...(name !== '' && { 'remote-peer-name': name }),
    'what-to-do':
      'keep the data directory: if that peer was started with --force-new-cluster, this member may have writes that it lacks; see docs/how-to/recovery.md',
  });
}

export class PermanentStop {
  readonly #log: Logger;
  readonly #nowMs: () => number;
  readonly #nameOf: (id: MemberId) => string | undefined;
  #stopAtMs = Number.POSITIVE_INFINITY;
  #isStopped = false;
  readonly #listeners: ((error?: Unservable) => void)[] = [];

  constructor(log: Logger, nowMs: () => number, nameOf: (id: MemberId) => string | undefined) {
    this.#log = log;
    this.#nameOf = nameOf;
    this.#nowMs = nowMs;
  }

  /** Registers a callback that runs once, when the member must stop. After an `error`, no request is served. */
  onStop(listener: (error?: Unservable) => void): void {
    this.#listeners.push(listener);
  }

  /** This member has applied its own removal. */
  onRemovalApplied(): void {
    this.#stopAtMs = Math.min(this.#stopAtMs, this.#nowMs() + lingerMs);
  }

  /** A peer reported that this member was removed. */
  onRemovalReported(peer: MemberId): void {
    const isInOwnLog = Number.isFinite(this.#stopAtMs);
    this.#stopRemoved(isInOwnLog ? undefined : peer);
  }

  /** Stops the member at once, because this server version must not serve its data. */
  stopUnservable(error: Unservable): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    for (const listener of this.#listeners) listener(error);
  }

  tick(nowMs: number): void {
    if (nowMs >= this.#stopAtMs) this.#stopRemoved();
  }

  #stopRemoved(reporter?: MemberId): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#log.warn('server error', { error: 'the member has been permanently removed from the cluster' });
    if (reporter === undefined) this.#log.warn('data-dir used by this member must be removed');
    else warnOfReportedRemoval(this.#log, reporter, this.#nameOf(reporter));
    for (const listener of this.#listeners) listener();
  }
}
