/** Detects from a connection's first bytes whether it uses HTTP/2, HTTP/1.1 or TLS. */
import type { Socket } from 'node:net';
import { preface } from '../wire/http2/protocol.js';

/** Length of `PRI `, the start of the HTTP/2 preface. No HTTP/1.1 method has that name. */
const sniffBytes = 4;

/** The first byte of a TLS handshake. No HTTP method begins with it. */
const tlsHandshake = 0x16;

export type SniffedProtocol = 'http2' | 'http1' | 'tls';
/** Called when the protocol is known. The sniffed bytes are then pushed back onto the socket. */
export type OnProtocol = (protocol: SniffedProtocol) => void;

export class ProtocolSniffer {
  readonly #sinceMs = new Map<Socket, number>();

  /** The number of connections whose protocol is not known yet. */
  get size(): number {
    return this.#sinceMs.size;
  }

  read(socket: Socket, nowMs: number, onProtocol: OnProtocol): void {
    this.#sinceMs.set(socket, nowMs);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#sinceMs.delete(socket));
    let first: Buffer = Buffer.alloc(0);
    const sniff = (chunk: Buffer) => {
      first = first.length === 0 ? chunk : Buffer.concat([first, chunk]);
      const protocol = protocolOf(first);
      if (protocol === undefined) return;
      socket.off('data', sniff);
      socket.pause();
      this.#sinceMs.delete(socket);
      onProtocol(protocol);
      socket.unshift(first);
      // Do not resume for TLS, because the wrapping TLS socket reads the connection itself.
      if (protocol !== 'tls') socket.resume();
    };
    socket.on('data', sniff);
  }

  /** Closes connections whose protocol has been unknown for `timeoutMs` or longer. */
  expire(nowMs: number, timeoutMs: number): void {
    for (const [socket, sinceMs] of this.#sinceMs) if (nowMs - sinceMs >= timeoutMs) socket.destroy();
  }

  close(): void {
    for (const socket of this.#sinceMs.keys()) socket.destroy();
  }
}

/** Returns undefined if more bytes are needed. */
function protocolOf(first: Buffer): SniffedProtocol | undefined {
  if (first[0] === tlsHandshake) return 'tls';
  const seen = first.subarray(0, sniffBytes);
  if (!seen.equals(preface.subarray(0, seen.length))) return 'http1';
  return seen.length < sniffBytes ? undefined : 'http2';
}
