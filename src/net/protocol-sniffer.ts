/** Detects from a connection's first bytes whether it uses HTTP/2, HTTP/1.1 or TLS. */
import type { Socket } from 'node:net';
import { preface } from '../wire/http2/protocol.js';
import type { InputKind, InputPacer } from '../wire/transit/input-pacer.js';
import { ReadSwitch } from './read-switch.js';

/** Length of `PRI `, the start of the HTTP/2 preface. No HTTP/1.1 method has that name. */
const sniffBytes = 4;

/** The first byte of a TLS handshake. No HTTP method begins with it. */
const tlsHandshake = 0x16;

export type SniffedProtocol = 'http2' | 'http1' | 'tls';
/** Called when the protocol is known. The sniffed bytes have been pushed back onto the socket. */
export type OnProtocol = (protocol: SniffedProtocol) => void;

export class ProtocolSniffer {
  readonly #sinceMs = new Map<Socket, number>();
  readonly #pacer: InputPacer;
  readonly #kind: InputKind;

  /** Setting up a connection takes longer than a request, so in a long turn it waits as `kind`. */
  constructor(pacer: InputPacer, kind: InputKind) {
    this.#pacer = pacer;
    this.#kind = kind;
  }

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
      socket.unshift(first);
      const serve = () => this.#handOver(socket, protocol, onProtocol);
      if (this.#pacer.admits(this.#kind)) return serve();
      this.#sinceMs.set(socket, Number.POSITIVE_INFINITY);
      this.#pacer.enqueue(this.#kind, { serve });
      // A paused stream would read on until it is full.
      socket.read(0);
      new ReadSwitch(socket).stop();
    };
    socket.on('data', sniff);
  }

  #handOver(socket: Socket, protocol: SniffedProtocol, onProtocol: OnProtocol): undefined {
    if (socket.destroyed) return;
    this.#sinceMs.delete(socket);
    new ReadSwitch(socket).start();
    onProtocol(protocol);
    // Do not resume for TLS, because the wrapping TLS socket reads the connection itself.
    if (protocol !== 'tls') socket.resume();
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
