/**
 * Bounds what the kernel queues of one client's input.
 *
 * HTTP/1 has no window. Thousands of clients can connect first and then send at once, and the kernel takes 128 KiB from
 * each before we have read a byte. So the limit must be in place before the input comes.
 */
import { socketOptions } from './socket-options.js';

/** The size with which Linux begins. It enlarges a queue that is read quickly, up to megabytes. */
export const initialQueueBytes = 128 << 10;

/**
 *     open       nothing else bounds its input, so it has its share
 *     held       a request waits or is discarded, so the queue must not grow either
 *     reserved   flow control or a claim bounds its input
 */
type Input = 'open' | 'held' | 'reserved';

export class ReceiveQueue {
  static readonly #bySocket = new WeakMap<object, ReceiveQueue>();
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

  set input(input: Input) {
    this.#input = input;
    this.#apply();
  }

  set shareBytes(bytes: number) {
    this.#shareBytes = bytes;
    this.#apply();
  }

  #apply(): void {
    const ownBytes = this.#input === 'held' ? initialQueueBytes : Number.POSITIVE_INFINITY;
    const bytesMax = this.#input === 'reserved' ? ownBytes : Math.min(ownBytes, this.#shareBytes);
    if (bytesMax !== this.#bytesMax) socketOptions()?.limitReceived(this.#socket, bytesMax);
    this.#bytesMax = bytesMax;
  }
}
