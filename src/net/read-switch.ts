/**
 * Stops and starts the reads of a socket beneath its stream.
 *
 * `pause` would not do. A paused TLS socket goes on reading and decrypting until its stream is full, one in its
 * handshake has no stream yet, and the protocol on top pauses and resumes the socket for its own reasons.
 */
import type { Socket } from 'node:net';

/** Node has no public API for this. */
interface Handle {
  /** Whether the stream wants data. The switch leaves this alone, so that the stream does not start the reads again. */
  readonly reading?: boolean;
  readStop?(): number;
  readStart?(): number;
}

/** The handles of Bun and Deno only resemble Node's. */
const isNode = !('bun' in process.versions || 'deno' in process.versions);
const handleOf = (socket: Socket): Handle | undefined => (isNode && Reflect.get(socket, '_handle')) || undefined;

export class ReadSwitch {
  constructor(protected readonly socket: Socket) {}

  static supports(socket: Socket): boolean {
    return handleOf(socket)?.readStop !== undefined;
  }

  stop(): void {
    if (!this.socket.destroyed) handleOf(this.socket)?.readStop?.();
  }

  start(): void {
    const handle = handleOf(this.socket);
    if (!this.socket.destroyed && handle?.reading === true) handle.readStart?.();
  }
}
