/**
 * How clients of a simulated cluster call its members: directly through the services, or over a connection that carries
 * real bytes, which are split at random places and delayed.
 */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import type { Random } from '../../base/random.js';
import type { RecordingCall } from '../../server/fixtures/recording-call.js';
import { CallHead, type ClientCall, ClientConnection, type ClientEvents } from '../../wire/grpc/client.js';
import type { ServerConnection } from '../../wire/grpc/server-connection.js';
import type { GrpcCode } from '../../wire/grpc/service.js';
import { ChunkPool } from '../../wire/http2/output.js';
import { certificateUser, type SimHost } from '../machine/host.js';
import type { Schedule } from '../schedule.js';

export interface SimCall {
  readonly sent: readonly Bytes[];
  readonly ended: boolean;
  readonly status: { readonly code: GrpcCode; readonly text: string } | undefined;
  /** Whether the member has seen the call end. Undefined over a connection, where the client cannot know. */
  readonly hasEndedAtMember?: boolean;
  write(message: Bytes): void;
  cancel(): void;
  /** The client stops reading until `drain`. A connection has flow control instead. */
  stall?(): void;
  drain?(): void;
}

export type Metadata = Readonly<Record<string, string>>;

/** Runs an external event, such as a request, in a process. */
export type RunInProcess = (host: SimHost, fn: () => void) => void;

const none: readonly Bytes[] = [];

/** A call directly into the services. It reaches the process once that is awake. */
export class DirectCall implements SimCall {
  #call: RecordingCall | undefined;
  readonly #withCall: (fn: (call: RecordingCall) => void) => void;

  constructor(host: SimHost, enter: RunInProcess, path: string, metadata: Metadata) {
    this.#withCall = (fn) => enter(host, () => this.#call !== undefined && fn(this.#call));
    enter(host, () => {
      this.#call = host.call(path, metadata);
    });
  }

  get sent(): readonly Bytes[] {
    return this.#call?.sent ?? none;
  }

  get ended(): boolean {
    return this.#call?.ended === true;
  }

  get hasEndedAtMember(): boolean {
    return this.ended;
  }

  get status() {
    return this.#call?.status;
  }

  write(message: Bytes): void {
    this.#withCall((call) => call.write(message));
  }

  cancel(): void {
    this.#withCall((call) => call.cancel());
  }

  stall(): void {
    this.#withCall((call) => Object.assign(call, { writable: false }));
  }

  drain(): void {
    this.#withCall((call) => call.ended || call.drain());
  }
}

export interface WireDeps {
  readonly schedule: Schedule;
  readonly random: Random;
  readonly enter: RunInProcess;
  readonly onReceive: (host: SimHost) => void;
}

/** Window sizes of clients, which limit how far a server may send ahead of a slow reader. */
const windowsBytes = [2000, 65_535, 1 << 20];

/** A connection to one process. */
export class WireConnection {
  readonly #host: SimHost;
  readonly #deps: WireDeps;
  readonly #client: ClientConnection;
  readonly #server: ServerConnection;
  readonly #heads = new Map<string, CallHead>();
  /** The arrival times of the last bytes in flight, in either direction. */
  #toServerMs = 0;
  #toClientMs = 0;
  #isCut = false;

  constructor(host: SimHost, deps: WireDeps) {
    this.#host = host;
    this.#deps = deps;
    const { random, schedule } = deps;
    const limits = { streamWindowBytes: random.pick(windowsBytes) };
    const end = { pool: new ChunkPool(), wake: () => {} };
    this.#client = new ClientConnection({ ...end, nowMs: schedule.nowMs }, limits);
    this.#server = host.server.grpc.connect({
      ...end,
      facts: { peer: '127.0.0.1:1', secure: false, commonName: certificateUser },
      nowMs: host.clockMs,
    });
  }

  call(path: string, metadata: Metadata): SimCall {
    const head = this.#headOf(path, metadata);
    return new WireCall(this, this.#client, head, this.#host.takesOneRequest(path));
  }

  /** Sends the output of the process after its turn. */
  flush(): void {
    const server = this.#server;
    if (this.#isCut) return;
    if (server.http2.sender.queuedBytes > 0) server.http2.sender.pump();
    const bytes = takeOutput(server);
    if (bytes.length === 0) return;
    const { schedule } = this.#deps;
    this.#toClientMs = this.#transmit(this.#toClientMs, bytes, (chunk) => {
      this.#client.receive(chunk, schedule.nowMs);
      this.flushClient();
      this.#deps.onReceive(this.#host);
    });
  }

  flushClient(): void {
    const bytes = takeOutput(this.#client);
    if (bytes.length === 0) return;
    this.#toServerMs = this.#transmit(this.#toServerMs, bytes, (chunk) =>
      this.#deps.enter(this.#host, () => {
        if (!this.#isCut) this.#server.receive(chunk, this.#host.clockMs);
      }),
    );
  }

  /** Breaks the connection. Pass `notifyServer` if the server's process is still alive. */
  cut(notifyServer: boolean): void {
    if (this.#isCut) return;
    this.#isCut = true;
    if (notifyServer) this.#deps.enter(this.#host, () => this.#server.lost());
    this.#client.lost();
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  /** Delivers the bytes in order and in pieces. Returns the arrival time of the last piece. */
  #transmit(notBeforeMs: number, bytes: Bytes, arrive: (chunk: Bytes) => void): number {
    const { random, schedule } = this.#deps;
    let dueMs = Math.max(notBeforeMs, schedule.nowMs);
    for (let at = 0; at < bytes.length;) {
      const rest = bytes.length - at;
      const length = random.oneIn(3) ? 1 + random.below(random.oneIn(2) ? Math.min(rest, 12) : rest) : rest;
      const chunk = bytes.slice(at, at + length);
      dueMs += (random.oneIn(60) ? random.below(400_000) : random.below(600)) / 1000;
      schedule.after(dueMs - schedule.nowMs, () => {
        if (!this.#isCut) arrive(chunk);
      });
      at += length;
    }
    return dueMs;
  }

  #headOf(path: string, metadata: Metadata): CallHead {
    const names = Object.keys(metadata);
    const key = `${path} ${Object.entries(metadata).join()}`;
    const known = this.#heads.get(key);
    if (known !== undefined) return known;
    const fields = names.map((name) => ({ name, value: metadata[name] ?? '' }));
    const head = new CallHead(path, 'member:2379', { metadata: fields });
    this.#heads.set(key, head);
    return head;
  }
}

class WireCall implements SimCall {
  readonly sent: Bytes[] = [];
  ended = false;
  status: { code: GrpcCode; text: string } | undefined;
  readonly #wire: WireConnection;
  readonly #call: ClientCall;
  readonly #hasOneRequest: boolean;

  constructor(wire: WireConnection, client: ClientConnection, head: CallHead, hasOneRequest: boolean) {
    this.#wire = wire;
    this.#hasOneRequest = hasOneRequest;
    const events: ClientEvents = {
      message: (_call, bytes, start, end) => this.sent.push(bytes.slice(start, end)),
      ended: (_call, code, text) => {
        this.ended = true;
        this.status = { code, text };
      },
    };
    this.#call = client.open(head, events);
    if (!hasOneRequest) wire.flushClient();
  }

  write(message: Bytes): void {
    this.#call.send(message);
    if (this.#hasOneRequest) this.#call.halfClose();
    this.#wire.flushClient();
  }

  cancel(): void {
    this.#call.cancel();
    this.#wire.flushClient();
  }
}

function takeOutput(end: ClientConnection | ServerConnection): Bytes {
  const chunks = end.takeOutput();
  const bytes = chunks.length === 0 ? noBytes : concatBytes(chunks);
  end.http2.sender.output.written();
  return bytes;
}
