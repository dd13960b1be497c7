/**
 * Applies the read timeout to incoming snapshots, so that the leader soon retries a transfer that the network has
 * stalled.
 *
 * A transfer uses several connections. It has stalled only if all of them are silent, because one may starve on a
 * congested link. Time spent waiting for this member's disk does not count.
 *
 * A new transfer discards a former leader's partial file at once, because it may need the space. A repair's transfer
 * continues, because a repair can ask several peers and takes the first database that arrives.
 */
import { Socket } from 'node:net';
import { check } from '../../base/check.js';
import type { MemberId } from '../../base/ids.js';
import type { Http1Exchange } from '../http1/exchange.js';
import { Ticker } from '../wake-ups.js';
import type { PeerSetup } from './peer-setup.js';
import { filePaths } from './snapshot-files.js';
import type { SnapshotReceiver } from './snapshot-receiver.js';

/** Silence is counted in ticks, so a pause of this process counts as one tick at most. */
const tickMs = 500;

interface Post {
  readonly exchange: Http1Exchange;
  readonly sender: MemberId | undefined;
  readonly database: SnapshotReceiver | undefined;
  bytesRead: number;
  /** It made no progress during the last tick. */
  isSilent: boolean;
}

export class SnapshotTimeout {
  readonly #setup: PeerSetup;
  /** The latest snapshot request on each connection. */
  readonly #posts = new Map<Socket, Post>();
  #ticker: Ticker | undefined;
  #silentMs = 0;

  constructor(setup: PeerSetup) {
    this.#setup = setup;
  }

  watch(exchange: Http1Exchange, sender: MemberId | undefined, database?: SnapshotReceiver): void {
    const { socket, head } = exchange;
    check(socket instanceof Socket, 'a peer connection is a socket');
    if (head.path === filePaths.list) this.#discardReplaced(sender);
    if (database !== undefined) database.onBegin = () => this.#discardReplaced(sender, database);
    this.#posts.set(socket, { exchange, sender, database, bytesRead: socket.bytesRead, isSilent: false });
    this.#silentMs = 0;
    this.#ticker ??= new Ticker(tickMs, () => this.#tick()).unref();
  }

  /**
   * The sender's own earlier transfer continues while it makes progress. etcd can send two at once, and would answer
   * each loss with yet another one.
   */
  #discardReplaced(newSender: MemberId | undefined, newDatabase?: SnapshotReceiver): void {
    // A list of files names no term.
    const newTerm = newDatabase?.term ?? Number.POSITIVE_INFINITY;
    for (const { sender, database, isSilent } of this.#posts.values()) {
      if (database === undefined || database === newDatabase || database.term === 0) continue;
      if (database.term <= newTerm && (sender !== newSender || isSilent)) database.discard();
    }
  }

  #tick(): void {
    this.#silentMs += tickMs;
    for (const [socket, post] of this.#posts) {
      const { ended, isPaused, isReceived } = post.exchange;
      post.isSilent = ended || !(isPaused || isReceived || socket.bytesRead > post.bytesRead);
      if (!post.isSilent) this.#silentMs = 0;
      post.bytesRead = socket.bytesRead;
      if (socket.destroyed) this.#posts.delete(socket);
    }
    if (this.#silentMs > this.#setup.timeouts.readMs || this.#posts.size === 0) this.#expire();
  }

  /** Idle connections are closed too, because the sender's next request may be stuck on one of them. */
  #expire(): void {
    const exchanges = [...this.#posts.values()].map(({ exchange }) => exchange);
    if (exchanges.some(({ ended }) => !ended))
      this.#setup.log.warn('ended a stalled snapshot transfer', { error: 'i/o timeout' });
    for (const exchange of exchanges) {
      exchange.breakOff('i/o timeout');
      exchange.retireConnection();
    }
    this.#posts.clear();
    this.#ticker?.stop();
    this.#ticker = undefined;
    this.#setup.turn.begin();
  }
}
