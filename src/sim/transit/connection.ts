/** A client's gRPC connection to a simulated member, over a link that may be slow or frozen. */
import type { Bytes } from '../../base/bytes.js';
import { ClientConnection } from '../../wire/grpc/client.js';
import type { ServerConnection } from '../../wire/grpc/server-connection.js';
import { ChunkPool } from '../../wire/http2/output.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import type { Schedule } from '../schedule.js';

/** What the kernel accepts from the member before the client has read it. */
const kernelBytes = 8192;
/** A ping and a renewal together are smaller than this, in either direction. */
const heartbeatBytesMax = 200;
const pool = new ChunkPool();

export interface LinkOptions {
  readonly upBytesPerSecond: number;
  readonly downBytesPerSecond: number;
  readonly windowBytes: number;
  readonly isSecure: boolean;
}

/** One direction of a link. */
class Pipe {
  queuedBytes = 0;
  acknowledgedBytes = 0;
  isFrozen = false;
  /** When the pipe last delivered more than pings and renewals. */
  movedMs = 0;
  #chunks: Bytes[] = [];
  #isScheduled = false;

  constructor(
    readonly schedule: Schedule,
    public bytesPerSecond: number,
    readonly deliver: (bytes: Bytes) => void,
  ) {}

  write(chunks: readonly Bytes[]): void {
    for (const chunk of chunks) {
      this.#chunks.push(chunk.slice());
      this.queuedBytes += chunk.length;
    }
    if (this.#isScheduled || this.isFrozen || this.queuedBytes === 0) return;
    this.#isScheduled = true;
    const stepMs = this.bytesPerSecond === Number.POSITIVE_INFINITY ? 1 : 50;
    this.schedule.after(stepMs, () => this.#step((this.bytesPerSecond * stepMs) / 1000));
  }

  #step(bytesMax: number): void {
    if (!this.isFrozen && this.queuedBytes > heartbeatBytesMax) this.movedMs = this.schedule.nowMs;
    for (let left = Math.min(bytesMax, this.queuedBytes); left > 0 && !this.isFrozen;) {
      const chunk = this.#chunks.shift() as Bytes;
      const part = chunk.subarray(0, left);
      if (part.length < chunk.length) this.#chunks.unshift(chunk.subarray(left));
      left -= part.length;
      this.queuedBytes -= part.length;
      this.acknowledgedBytes += part.length;
      this.deliver(part);
    }
    this.#isScheduled = false;
    this.write([]);
  }
}

export class SimConnection {
  readonly client: ClientConnection;
  readonly server: ServerConnection;
  /** Undefined while the client's process runs. */
  frozenSinceMs: number | undefined;
  /** Set while the client neglects its calls, but still pings and renews its lease. */
  idleSinceMs: number | undefined;
  /** Whether the client has ever frozen, or stopped reading a stream. */
  hasStalled = false;
  isClosed = false;
  readonly #up: Pipe;
  readonly #down: Pipe;
  readonly #host: SimHost;

  constructor(
    readonly machine: Machine,
    readonly schedule: Schedule,
    readonly options: LinkOptions,
  ) {
    const host = machine.host as SimHost;
    this.#host = host;
    this.#up = new Pipe(schedule, options.upBytesPerSecond, (bytes) =>
      machine.enter(() => this.server.receive(bytes, host.clockMs), true),
    );
    this.#down = new Pipe(schedule, options.downBytesPerSecond, (bytes) => {
      this.client.receive(bytes, schedule.nowMs);
      if (this.server.http2.sender.blocked && this.#socketBytes === 0) machine.enter(() => this.#unblock());
    });
    const wake = () => schedule.after(0, () => this.#flushClient());
    this.client = new ClientConnection(
      { pool, wake, nowMs: schedule.nowMs },
      { streamWindowBytes: options.windowBytes },
    );
    const facts = { peer: '127.0.0.1:1', secure: options.isSecure };
    this.server = host.server.grpc.connect({ pool, wake() {}, facts, link: this.#down, nowMs: host.clockMs });
  }

  get isFast(): boolean {
    return Math.min(this.options.upBytesPerSecond, this.options.downBytesPerSecond) === Number.POSITIVE_INFINITY;
  }

  /** Since when no call can have advanced, whatever the member believes. Undefined while the client is at work. */
  get stalledSinceMs(): number | undefined {
    if (this.frozenSinceMs !== undefined || this.idleSinceMs === undefined) return this.frozenSinceMs;
    return Math.max(this.idleSinceMs, this.#up.movedMs, this.#down.movedMs);
  }

  get #socketBytes(): number {
    return Math.max(0, this.#down.queuedBytes - kernelBytes);
  }

  /** The bytes of requests and responses in the member's buffers. */
  get bufferedBytes(): number {
    const { sender } = this.server.http2;
    let bytes = sender.output.pendingBytes + this.#socketBytes;
    for (const call of this.server.http2.all()) bytes += call.queuedBytes + (call.inbox?.length ?? 0);
    return bytes;
  }

  /** Describes the open calls, for the report of a failure. */
  describe(): string {
    const calls = [...this.server.http2.all()].map(
      ({ id, path, queuedBytes, unsentPartBytes, sendWindow, inbox, receiveWindow }) =>
        `${id} ${path}: ${JSON.stringify({ queuedBytes, unsentPartBytes, sendWindow, received: inbox?.length, receiveWindow })}`,
    );
    return calls.join('\n');
  }

  #flushClient(): void {
    const { sender } = this.client.http2;
    for (sender.pump(); sender.output.pendingBytes > 0; sender.pump()) {
      this.#up.write(this.client.takeOutput());
      sender.output.written();
    }
  }

  /** Writes the member's output, and applies backpressure as `Http2Socket` does. */
  flush(): void {
    const { server } = this;
    const { sender } = server.http2;
    if (this.isClosed) return;
    do {
      if (sender.output.pendingBytes > 0) this.#down.write(server.takeOutput());
      sender.output.written();
      if (this.#socketBytes > sender.limits.outputBytesMax / 2) sender.blocked = true;
      else if (sender.queuedBytes > 0) sender.pump();
    } while (!sender.blocked && sender.output.pendingBytes > 0);
    server.flushed(this.#socketBytes);
  }

  #unblock(): void {
    this.server.http2.sender.blocked = false;
    this.server.http2.sender.pump();
  }

  tick(): void {
    if (!this.isClosed) this.server.tick(this.#host.clockMs);
  }

  freeze(): void {
    this.frozenSinceMs ??= this.schedule.nowMs;
    this.hasStalled = this.#up.isFrozen = this.#down.isFrozen = true;
  }

  thaw(): void {
    if (this.isClosed) return;
    this.frozenSinceMs = undefined;
    for (const pipe of [this.#up, this.#down]) {
      pipe.isFrozen = false;
      pipe.write([]);
    }
  }

  /** Ends the link's faults. */
  speedUp(): void {
    this.#up.bytesPerSecond = this.#down.bytesPerSecond = Number.POSITIVE_INFINITY;
    this.thaw();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = this.#up.isFrozen = this.#down.isFrozen = true;
    this.machine.enter(() => this.server.lost(true), true);
    this.client.lost();
  }
}
