/** A client's view of one member. Lost connections are reopened automatically. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { CallHead } from '../../../dist/wire/grpc/client.js';
import { grpcCode } from '../../../dist/wire/grpc/service.js';
import { CallError } from '../client.js';

const redialMs = 20;
const dialTimeoutMs = 300;
/** A member that let a call time out is avoided for a while. */
const suspectMs = 500;

export class Endpoint {
  #connections = [];
  #heads = new Map();
  #calls = 0;
  #suspectUntilMs = 0;
  #closed = false;
  #metadata;

  constructor(dialer, index, port, connections, token) {
    this.#metadata = token === undefined ? [] : [{ name: 'token', value: token }];
    this.dialer = dialer;
    this.index = index;
    this.port = port;
    for (let i = 0; i < connections; i++) void this.#keep(i);
  }

  async #keep(i) {
    while (!this.#closed) {
      try {
        await new Promise((resolve, reject) => this.#dial(i, resolve, reject));
      } catch {
        // The member is not reachable. Try again.
      }
      this.#connections[i] = undefined;
      await new Promise((resolve) => setTimeout(resolve, redialMs));
    }
  }

  async #dial(i, lost, failed) {
    const target = { host: '127.0.0.1', port: this.port, dialTimeoutMs, onGone: lost };
    try {
      this.#connections[i] = await this.dialer.dial(target);
    } catch (error) {
      failed(error);
    }
  }

  get usable() {
    return this.#connections.some((connection) => connection?.http2.open) && performance.now() >= this.#suspectUntilMs;
  }

  suspect() {
    this.#suspectUntilMs = performance.now() + suspectMs;
  }

  /** Returns a connection for the next call, or undefined if there is none. */
  #next() {
    const open = this.#connections.filter((connection) => connection?.http2.open);
    return open[this.#calls++ % open.length];
  }

  /** Returns false if nothing was sent. `events` is not called in that case. */
  begin(method, request, events, timeoutMs) {
    const connection = this.#next();
    if (connection === undefined) return false;
    connection.call(this.#headOf(method), encoded(method.input, request), events, timeoutMs);
    return true;
  }

  /** Opens a stream, or returns undefined if there is no connection. */
  open(method, events) {
    return this.#next()?.open(this.#headOf(method), events);
  }

  /** Makes a unary call. Rejects with `CallError`. */
  call(method, request, timeoutMs = 2000) {
    return new Promise((resolve, reject) => {
      let response;
      const events = {
        message(_call, bytes, start, end) {
          response = fromBinary(method.output, bytes.slice(start, end));
        },
        ended(_call, code, text) {
          if (code === grpcCode.ok) resolve(response);
          else reject(new CallError(code, text));
        },
      };
      if (!this.begin(method, request, events, timeoutMs)) reject(new CallError(grpcCode.unavailable, 'not connected'));
    });
  }

  #headOf(method) {
    let head = this.#heads.get(method);
    if (head === undefined) {
      head = new CallHead(`/${method.parent.typeName}/${method.name}`, `127.0.0.1:${this.port}`, {
        metadata: this.#metadata,
      });
      this.#heads.set(method, head);
    }
    return head;
  }

  /** Stops reopening connections. The dialer closes those that are open. */
  close() {
    this.#closed = true;
  }
}

export const encoded = (schema, message) => toBinary(schema, create(schema, message));
