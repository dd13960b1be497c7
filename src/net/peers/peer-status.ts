/** Whether a peer is active, according to its connections. Changes are logged. */

import { performance } from 'node:perf_hooks';
import type { PeerCount } from '../../base/counters.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { SendAttempts } from '../../member/snapshot/transfer-progress.js';

/** etcd's names for the message transports, as used in its log lines. */
export type Carrier = 'stream MsgApp v2' | 'stream Message' | 'pipeline' | 'sendMsgSnap';

export class PeerStatus {
  /** When the peer became active, by the clock of `World.nowMs`. */
  activeSinceMs: number | undefined;
  /** The features that the peer announced on its most recent stream. */
  features: readonly string[] = [];
  readonly snapshotAttempts = new SendAttempts();

  constructor(
    readonly id: MemberId,
    readonly log: Logger,
    readonly count: PeerCount,
  ) {}

  activate(): void {
    if (this.activeSinceMs !== undefined) return;
    this.activeSinceMs = performance.now();
    this.count.active = 1;
    this.count.seen = true;
    this.log.info('peer became active', { 'peer-id': idToHex(this.id) });
  }

  deactivate(carrier: Carrier, action: 'dial' | 'read' | 'write' | 'heartbeat' | 'post', reason: string): void {
    const { log, id } = this;
    if (action === 'dial') this.count.rejectedCertificate = rejectedIn(reason);
    const active = this.activeSinceMs !== undefined;
    if (!active && !log.debugEnabled) return;
    const peer = idToHex(id);
    const fields = { 'peer-id': peer, error: `failed to ${action} ${peer} on ${carrier} (${reason})` };
    if (!active) return log.debug('peer deactivated again', fields);
    this.forget();
    this.count.disconnected++;
    log.warn('peer became inactive (message send to peer failed)', fields);
  }

  /** Marks the peer inactive without a log line, because we closed the connection ourselves. */
  forget(): void {
    this.activeSinceMs = undefined;
    this.count.active = 0;
  }
}

function rejectedIn(dialError: string): PeerCount['rejectedCertificate'] {
  if (dialError.includes('x509: ')) return 'peer';
  return /remote error: tls: .*certificate/.test(dialError) ? 'own' : undefined;
}
