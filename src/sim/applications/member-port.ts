/** The client port of a simulated member. It records each request, and can throttle, fail or hang it. */
import type { Bytes } from '../../base/bytes.js';
import { type ErrorName, errors } from '../../wire/errors.js';
import type { ServerConnection } from '../../wire/grpc/server-connection.js';
import type { Call, Method } from '../../wire/grpc/service.js';
import { ChunkPool } from '../../wire/http2/output.js';
import type { SimHost } from '../machine/host.js';
import type { Machine } from '../machine/machine.js';
import type { Schedule } from '../schedule.js';
import type { SimSocket } from './sockets.js';

const tickMs = 250;

export interface SeenRequest {
  /** Such as `Put`. */
  readonly method: string;
  readonly message: Bytes;
  readonly port: MemberPort;
}

export class MemberPort {
  requestsPerSecond = Number.POSITIVE_INFINITY;
  /** Lets a script fail or hang a request, as an etcd member might. Undefined passes it on to the member. */
  override: (method: string, call: Call) => ErrorName | 'hang' | undefined = () => undefined;
  readonly #connections = new Map<SimSocket, ServerConnection>();
  #host: SimHost | undefined;
  #busyUntilMs = 0;

  constructor(
    readonly machine: Machine,
    readonly schedule: Schedule,
    readonly requests: SeenRequest[],
  ) {
    this.#tick();
  }

  get hasBacklog(): boolean {
    return this.#busyUntilMs > this.schedule.nowMs;
  }

  /** Returns false if the connection is refused. */
  accept(socket: SimSocket): boolean {
    const { host } = this.machine;
    if (host?.ready !== true) return false;
    if (this.#host !== host) for (const method of host.server.services.methods.values()) this.#intercept(host, method);
    this.#host = host;
    const facts = { peer: '127.0.0.1:1', secure: false };
    const connection = host.server.grpc.connect({ pool: new ChunkPool(), wake() {}, facts, nowMs: host.clockMs });
    this.#connections.set(socket, connection);
    // Buffer the data here, because a paused machine's event queue is bounded and TCP must not lose data.
    const unread: Bytes[] = [];
    const read = () => {
      for (const bytes of unread.splice(0)) connection.receive(bytes, host.clockMs);
    };
    socket.on('data', (bytes: Bytes) => unread.push(bytes) === 1 && this.#runOnHost(host, read));
    socket.on('close', () => this.#connections.delete(socket) && this.#runOnHost(host, () => connection.lost(true)));
    return true;
  }

  /** Sends the member's output, and closes its connections if the member has stopped. */
  flush(): void {
    for (const [socket, connection] of this.#connections) {
      const { sender } = connection.http2;
      if (sender.queuedBytes > 0) sender.pump();
      if (sender.output.pendingBytes > 0) {
        for (const chunk of connection.takeOutput()) socket.write(chunk);
        sender.output.written();
      }
      if (connection.http2.finished || this.machine.host !== this.#host) socket.end();
    }
  }

  #runOnHost(host: SimHost, fn: () => void): void {
    if (this.machine.host === host) this.machine.enter(fn, true);
  }

  #tick(): void {
    this.schedule.after(tickMs, () => this.#tick());
    if (this.machine.asleep || this.#connections.size === 0) return;
    this.machine.enter((host) => {
      for (const connection of this.#connections.values()) connection.tick(host.clockMs);
    });
  }

  #intercept(host: SimHost, handler: Method): void {
    const handle = handler.message.bind(handler);
    handler.message = (call, bytes, start, end) => {
      const [method, message] = [call.path.replace(/.*\//, ''), bytes.slice(start, end)];
      this.requests.push({ method, message, port: this });
      const response = this.override(method, call);
      if (response === undefined) this.#throttle(host, () => call.ended || handle(call, message, 0, message.length));
      else if (response !== 'hang') call.fail(errors[response].code, errors[response].text);
    };
  }

  /** Delays `fn` to enforce `requestsPerSecond`. A request that is canceled while queued still uses its slot. */
  #throttle(host: SimHost, fn: () => void): void {
    const { nowMs } = this.schedule;
    if (this.requestsPerSecond === Number.POSITIVE_INFINITY && this.#busyUntilMs < nowMs) return fn();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + Math.max(0.001, 1000 / this.requestsPerSecond);
    this.schedule.after(this.#busyUntilMs - nowMs, () => this.#runOnHost(host, fn));
  }
}
