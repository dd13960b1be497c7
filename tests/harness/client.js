/** A test client on top of our own client code. Each call returns a promise, and messages use the generated codecs. */
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { noBytes } from '../../dist/base/bytes.js';
import { Dialer } from '../../dist/client/connection.js';
import { CallHead } from '../../dist/wire/grpc/client.js';
import { grpcCode } from '../../dist/wire/grpc/service.js';

/** Long enough for a busy machine. The server is known to answer. */
const dialTimeoutMs = 60_000;

export class CallError extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
  }

  /** True if the server may or may not have carried out the request. */
  get unsure() {
    return this.code === grpcCode.unavailable;
  }
}

export class Client {
  #dialer = new Dialer();
  #connections = [];
  #heads = new Map();
  #calls = 0;

  static async connect(port, connections = 1) {
    const client = new Client();
    const target = { host: '127.0.0.1', port, dialTimeoutMs };
    for (let i = 0; i < connections; i++) client.#connections.push(await client.#dialer.dial(target));
    return client;
  }

  /** `method` is a method of a generated service: `client.call(KV.method.put, { key, value })`. */
  async call(method, request) {
    const { code, text, bytes } = await this.ask(method, toBinary(method.input, create(method.input, request)));
    if (code !== grpcCode.ok) throw new CallError(code, text);
    return fromBinary(method.output, bytes);
  }

  /**
   * Like `call`, but takes and returns encoded messages. It never throws, and returns the status as part of the result.
   */
  ask(method, request) {
    const connection = this.#connections[this.#calls++ % this.#connections.length];
    return new Promise((resolve) => {
      let bytes = noBytes;
      connection.call(this.#headOf(method), request, {
        message(_call, chunk, start, end) {
          bytes = chunk.slice(start, end);
        },
        ended: (_call, code, text) => resolve({ code, text, bytes }),
      });
    });
  }

  /** Opens a streaming call. `events` are those of our client code. */
  open(method, events) {
    return this.#connections[0].open(this.#headOf(method), events);
  }

  #headOf(method) {
    let head = this.#heads.get(method);
    if (head === undefined) {
      head = new CallHead(`/${method.parent.typeName}/${method.name}`, '127.0.0.1');
      this.#heads.set(method, head);
    }
    return head;
  }

  close() {
    this.#dialer.close();
  }
}

export const encoded = (schema, message) => toBinary(schema, create(schema, message));
