/** Simulated TCP connections. They implement only the parts of `net.Socket` that the client and the proxy use. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Bytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { Program } from './runtime.js';

const packetBytes = 4096;

/** One direction of a path. */
export class Direction {
  delayMs = 0;
  /** Nothing arrives before this time. Like TCP, the path then delivers all that it has held back. */
  blockedUntilMs = 0;
}

/** The bandwidth that several paths share for their responses. */
export class Downlink {
  bytesPerSecond = Number.POSITIVE_INFINITY;
  freeAtMs = 0;
  bytes = 0;
}

/** The network between one client and one server. */
export class Path {
  readonly requests = new Direction();
  readonly responses = new Direction();
  /** A TCP proxy on the path delivers its requests even after the client has reset the connection. */
  hasRelay = false;
  readonly sockets = new Set<SimSocket>();

  constructor(
    readonly url: string,
    readonly downlink: Downlink,
  ) {}

  set roundTripMs(ms: number) {
    this.requests.delayMs = this.responses.delayMs = ms / 2;
  }

  blockUntil(ms: number): void {
    this.requests.blockedUntilMs = this.responses.blockedUntilMs = ms;
  }

  reset(): void {
    for (const socket of this.sockets) socket.resetAndDestroy();
  }
}

export interface SocketDeps {
  readonly path: Path;
  readonly program: Program;
  readonly random: Random;
  readonly isServer: boolean;
  sent(bytes: Bytes): void;
}

interface Packet {
  readonly dueMs: number;
  readonly bytes: number;
  readonly arrive: () => void;
}

export class SimSocket extends EventEmitter {
  readonly writableLength = 0;
  readonly errored = null;
  readableEnded = false;
  destroyed = false;
  peer: SimSocket = this;
  /** If true, all packets are silently dropped, as when the address has moved to another machine. */
  isBlackholed = false;
  readonly #direction: Direction;
  #inFlight: Packet[] = [];
  #isDelivering = false;

  constructor(readonly deps: SocketDeps) {
    super();
    const { path, isServer } = deps;
    this.#direction = isServer ? path.responses : path.requests;
    if (!isServer) path.sockets.add(this);
  }

  get asSocket(): Socket {
    return this as unknown as Socket;
  }

  get writable(): boolean {
    return !this.destroyed;
  }

  get #nowMs(): number {
    return this.deps.program.runtime.schedule.nowMs;
  }

  /** Runs `arrive` at the other end, after all that was sent before. */
  transmit(arrive: () => void, bytes = 0): void {
    const dueMs = this.#nowMs + this.#direction.delayMs + 0.1 + this.deps.random.below(600) / 1000;
    this.#inFlight.push({ dueMs, bytes, arrive });
    if (!this.#isDelivering) this.#deliverNext();
  }

  #deliverNext(): void {
    const [packet] = this.#inFlight;
    this.#isDelivering = packet !== undefined;
    if (packet === undefined) return;
    const dueMs = Math.max(packet.dueMs, this.#direction.blockedUntilMs, this.#reserveDownlink(packet), this.#nowMs);
    this.peer.deps.program.after(dueMs - this.#nowMs, () => {
      if (this.#inFlight[0] === packet && this.#direction.blockedUntilMs <= dueMs) {
        this.#inFlight.shift();
        if (!this.peer.destroyed && !this.isBlackholed && !this.peer.isBlackholed) packet.arrive();
      }
      this.#deliverNext();
    });
  }

  #reserveDownlink({ bytes }: Packet): number {
    if (!this.deps.isServer || this.peer.destroyed) return 0;
    const { downlink } = this.deps.path;
    downlink.bytes += bytes;
    downlink.freeAtMs = Math.max(downlink.freeAtMs, this.#nowMs) + (1000 * bytes) / downlink.bytesPerSecond;
    return downlink.freeAtMs;
  }

  write(chunk: Bytes): void {
    if (this.destroyed) return;
    this.deps.sent(chunk);
    for (let at = 0; at < chunk.length; at += packetBytes) {
      const bytes = new Uint8Array(chunk.subarray(at, at + packetBytes));
      this.transmit(() => this.peer.emit('data', bytes), bytes.length);
    }
  }

  /** Closes the socket. As with real TCP, data that was already written is still delivered. */
  destroy(error?: unknown): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.deps.path.sockets.delete(this);
    this.deps.program.after(0, () => {
      if (error !== undefined) this.emit('error', error);
      this.emit('close');
    });
    this.transmit(() => {
      this.peer.readableEnded = true;
      this.peer.destroy();
    });
  }

  end(): void {
    this.destroy();
  }

  resetAndDestroy(): void {
    if (!this.deps.path.hasRelay) this.#inFlight = [];
    this.destroy();
  }
}

for (const name of ['setNoDelay', 'setKeepAlive', 'ref', 'unref', 'cork', 'uncork', 'pause', 'resume'])
  Reflect.set(SimSocket.prototype, name, function (this: SimSocket) {
    return this;
  });
