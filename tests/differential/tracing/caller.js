/**
 * Calls one server with a trace of its own for each call: `call` for one request and response, `stream` for the others.
 * The trace's id is the number of the call, so both servers get the same ids.
 */
import { create, toBinary } from '@bufbuild/protobuf';
import { Dialer } from '../../../dist/client/connection.js';
import { CallHead } from '../../../dist/wire/grpc/client.js';

/** The span of the client, which is the parent of the server's. */
export const clientSpan = 'b7ad6b7169203331';

export class Caller {
  /** What the calls were, by trace id. */
  names = [];
  /** Those of the calls that their client traces, and that the server knows. It leaves no trace of others. */
  traceIds = [];
  #dialer = new Dialer();
  #connection;

  static async connect(port) {
    const caller = new Caller();
    caller.#connection = await caller.#dialer.dial({ host: '127.0.0.1', port });
    return caller;
  }

  /** Resolves to the status code. `options.headers` replaces the headers that name the trace. */
  call(name, method, fields, { headers, message, timeoutMs = 0 } = {}) {
    const bytes = message ?? toBinary(method.input, create(method.input, fields));
    return new Promise((resolve) => {
      const events = { message() {}, ended: (_call, code) => resolve(code) };
      this.#connection.call(this.#head(name, method, headers), bytes, events, timeoutMs);
    });
  }

  /** Sends each message after the response to the one before. Then ends the stream: `ending` is `halfClose` or `cancel`. */
  stream(name, method, messages, ending) {
    return new Promise((resolve) => {
      const rest = messages.map((fields) => toBinary(method.input, create(method.input, fields)));
      const advance = () => (rest.length > 0 ? call.send(rest.shift()) : call[ending]());
      const events = { message: advance, ended: (_call, code) => resolve(code) };
      const call = this.#connection.open(this.#head(name, method), events);
      advance();
    });
  }

  #head(name, method, headers) {
    const traceId = this.names.push(name).toString(16).padStart(32, '0');
    if (headers === undefined && method.input !== undefined) this.traceIds.push(traceId);
    const metadata = headers ?? [{ name: 'traceparent', value: `00-${traceId}-${clientSpan}-01` }];
    return new CallHead(`/${method.parent.typeName}/${method.name}`, 'localhost', { metadata });
  }

  close() {
    this.#dialer.close();
  }
}
