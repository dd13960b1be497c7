/**
 * Applies the read timeout to incoming snapshots, so that the leader soon retries a transfer that the network has
 * stalled.
 *
 * A transfer uses several connections. It has stalled only if all of them are silent, because one may starve on a
 * congested link. Time spent waiting for this member's disk does not count.
 */
import { Socket } from 'node:net';
import { check } from '../../base/check.js';
import type { Http1Exchange } from '../http1/exchange.js';
import { Ticker } from '../wake-ups.js';
import type { PeerSetup } from './peer-setup.js';

/** Silence is counted in ticks, so a pause of this process counts as one tick at most. */
const tickMs = 500;

export class SnapshotTimeout {
  readonly #setup: PeerSetup;
  /** The latest snapshot request on each connection. */
  readonly #posts = new Map<Socket, { readonly exchange: Http1Exchange; bytesRead: number }>();
  #ticker: Ticker | undefined;
  #silentMs = 0;

  constructor(setup: PeerSetup) {
    this.#setup = setup;
  }

  watch(exchange: Http1Exchange): void {
    const { socket } = exchange;
    check(socket instanceof Socket, 'a peer connection is a socket');
    this.#posts.set(socket, { exchange, bytesRead: socket.bytesRead });
    this.#silentMs = 0;
    this.#ticker ??= new Ticker(tickMs, () => this.#tick()).unref();
  }

  #tick(): void {
    this.#silentMs += tickMs;
    for (const [socket, post] of this.#posts) {
      const { ended, isPaused, isReceived } = post.exchange;
      if (!ended && (isPaused || isReceived || socket.bytesRead > post.bytesRead)) this.#silentMs = 0;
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
