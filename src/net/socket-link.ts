/** What the kernel knows of a client's socket, for the budget for bytes in transit. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Link } from '../wire/transit/budget.js';
import { ReceiveQueue } from './receive-queue.js';
import { socketOptions } from './socket-options.js';
import { rawSocketOf } from './tls/tls-alert.js';

/** Where the kernel does not tell, no byte is ever acknowledged. */
export class SocketLink implements Link {
  readonly receiveQueue: ReceiveQueue;
  readonly #socket: Duplex;
  readonly #raw: Duplex;

  constructor(socket: Duplex) {
    this.#socket = socket;
    this.#raw = socket instanceof Socket ? rawSocketOf(socket) : socket;
    this.receiveQueue = ReceiveQueue.of(this.#raw);
  }

  get acknowledgedBytes(): number {
    return socketOptions()?.acknowledgedBytes(this.#raw) ?? 0;
  }

  get queuedBytes(): number {
    return this.#socket.writableLength + (socketOptions()?.queuedBytes(this.#raw) ?? 0);
  }

  get isInputWaiting(): boolean {
    return this.receiveQueue.isWaiting;
  }

  get hasPeerClosed(): boolean {
    return socketOptions()?.hasPeerClosed(this.#raw) === true;
  }
}
