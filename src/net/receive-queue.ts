/**
 * Bounds what the kernel queues of one client's input.
 *
 * HTTP/1 has no window. Thousands of clients can connect first and then send at once, and the kernel takes 128 KiB from
 * each before we have read a byte. So the limit must be in place before the input comes.
 *
 * TCP cannot take back a window that it has advertised. If a queue is made smaller, the kernel drops what the client
 * sends within the old window, and the client waits 200 ms or more to send it again. So while sockets have shares, a
 * queue never grows beyond its first size, and it keeps that size for as long as it is among the recently used ones.
 * `TCP_WINDOW_CLAMP` would drop nothing, but it bounds no memory: the window slides on until the queue is full.
 */
import { socketOptions } from './socket-options.js';

/** The size with which Linux begins. It enlarges a queue that is read quickly, up to megabytes. */
export const initialQueueBytes = 128 << 10;

/**
 *     open             nothing else bounds its input, so it has its share
 *     held             a request waits or is discarded, so the queue must not grow either
 *     reserved         a claim bounds its input, until the request has arrived
 *     flowControlled   HTTP/2 bounds its input, for as long as it lasts
 */
type Input = 'open' | 'held' | 'reserved' | 'flowControlled';

export class ReceiveQueue {
  static readonly #bySocket = new WeakMap<object, ReceiveQueue>();
  /** Called when a large request begins or ends. */
  onUpload: (() => void) | undefined;
  /** Undefined if the connection's input is never held back. */
  reader: { readonly isWaiting: boolean; readonly servedCount: number } | undefined;
  readonly #socket: object;
  #input: Input = 'open';
  #shareBytes = Number.POSITIVE_INFINITY;
  #bytesMax = Number.POSITIVE_INFINITY;

  private constructor(socket: object) {
    this.#socket = socket;
  }

  /** `socket` is the accepted one, beneath any TLS. */
  static of(socket: object): ReceiveQueue {
    const queue = ReceiveQueue.#bySocket.get(socket) ?? new ReceiveQueue(socket);
    ReceiveQueue.#bySocket.set(socket, queue);
    return queue;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  /** Whether the input waits for this process, which says nothing about its client. */
  get isWaiting(): boolean {
    return this.reader?.isWaiting === true;
  }

  set input(input: Input) {
    if (input === this.#input) return;
    if (input === 'reserved' || this.#input === 'reserved') this.onUpload?.();
    this.#input = input;
    this.#apply();
  }

  set shareBytes(bytes: number) {
    this.#shareBytes = bytes;
    this.#apply();
  }

  #wantedBytes(): number {
    switch (this.#input) {
      case 'open':
        return this.#shareBytes;
      case 'held':
        return Math.min(this.#shareBytes, initialQueueBytes);
      case 'reserved':
        return Math.max(this.#shareBytes, initialQueueBytes);
      case 'flowControlled':
        return Number.POSITIVE_INFINITY;
    }
  }

  #apply(): void {
    const bytesMax = this.#wantedBytes();
    if (bytesMax !== this.#bytesMax) socketOptions()?.limitReceived(this.#socket, bytesMax);
    this.#bytesMax = bytesMax;
  }
}
