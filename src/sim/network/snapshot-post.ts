/** The receiver's end of a request that carries part of a snapshot. Its body arrives piece by piece. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { Exchange, type Receiver } from '../../http/exchange.js';
import type { PeerResponse } from '../../member/ports/peers.js';
import type { SnapshotExchange } from '../../net/peers/snapshot-receiver.js';

export class SnapshotPost extends Exchange implements SnapshotExchange {
  readonly socket = { destroyed: false };
  readonly trailers = {};
  readonly writable = true;
  receiver: Receiver = {};
  ended = false;
  isPaused = false;
  isReceived = false;
  #status = 0;
  #onResume: (() => void) | undefined;

  constructor(
    path: string,
    headers: Record<string, string>,
    private readonly onResponse: (response: PeerResponse) => void,
  ) {
    super({ method: 'POST', path, query: '', host: '', headers, secure: false }, Number.POSITIVE_INFINITY);
  }

  /** Delivers a piece of the body, and calls `onReady` when the receiver is ready for more. */
  take(piece: Bytes, onReady: () => void): void {
    if (this.ended) return;
    if (piece.length > 0) this.receiver.data?.(piece, 0, piece.length);
    if (this.isPaused) this.#onResume = onReady;
    else onReady();
  }

  complete(): void {
    this.isReceived = true;
    if (!this.ended) this.receiver.received?.();
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    this.#onResume?.();
  }

  failRequest(reason: string): void {
    if (!this.ended) this.receiver.bodyFailed?.(reason);
  }

  retireConnection(): void {}

  abort(): void {
    this.socket.destroyed = true;
    if (this.ended) return;
    this.ended = true;
    this.receiver.canceled?.();
  }

  protected writeHead(status: number): void {
    this.#status = status;
  }

  write(): void {}

  end(body = noBytes): void {
    if (this.ended) return;
    this.ended = true;
    this.onResponse({ status: this.#status, body });
  }
}
