/**
 * Pipes a client connection to its upstream connection.
 *
 * Node's pipes provide backpressure. A half-close is forwarded, while the other direction stays open. TCP keepalive
 * detects a peer that has disappeared.
 */
import type { Socket } from 'node:net';

export class Link {
  readonly #client: Socket;
  readonly #server: Socket;
  /** The number of bytes transferred as of the last `endIfIdle` call. */
  #seenBytes = -1;

  constructor(client: Socket, server: Socket, closed: () => void) {
    this.#client = client;
    this.#server = server;
    pipe(client, server);
    pipe(server, client);
    let open = 2;
    for (const socket of [client, server]) socket.once('close', () => --open === 0 && closed());
  }

  /** Closes the link if it has been idle since the previous call. */
  endIfIdle(): void {
    const bytes = this.#client.bytesRead + this.#server.bytesRead;
    if (bytes === this.#seenBytes) this.end();
    this.#seenBytes = bytes;
  }

  end(): void {
    this.#client.destroy();
    this.#server.destroy();
  }
}

/**
 * Pipes one direction. If one socket aborts, so does the other, so that a truncated response does not look complete.
 */
function pipe(from: Socket, to: Socket): void {
  from.pipe(to);
  from.on('error', () => {});
  from.on('close', () => {
    if (!from.readableEnded || from.errored) to.resetAndDestroy();
  });
}
