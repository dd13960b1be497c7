// @ts-check
/**
 * Plain gRPC calls to one member, without TLS. Unlike our client library, this never repeats a call, so a test sees each
 * code and text. A lost connection is opened again for the next call.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fromBinary } from '@bufbuild/protobuf';
import { Dialer } from '../../dist/client/connection.js';
import { CallHead } from '../../dist/wire/grpc/client.js';
import { grpcCode } from '../../dist/wire/grpc/service.js';
import { CallError, encoded } from './client.js';

/** @import { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf' */
/** @typedef {{ timeoutMs?: number, token?: string | undefined }} CallOptions */

const callTimeoutMs = 60_000;
const dialTimeoutMs = 10_000;
const redialMs = 20;

export class Endpoint {
  #dialer = new Dialer();
  /** @type {Awaited<ReturnType<Dialer['dial']>> | undefined} */
  #connection;
  /** @type {Promise<unknown> | undefined} */
  #dialing;
  #port;
  #isRunning;

  /**
   * @param {number} port
   * @param {() => boolean} isRunning While the member runs, a call waits for a connection.
   */
  constructor(port, isRunning) {
    this.#port = port;
    this.#isRunning = isRunning;
  }

  /**
   * Sends one request, and resolves to all responses when the call has ended. Rejects with `CallError`.
   *
   * @template {DescMethod} Method
   * @param {Method} method
   * @param {MessageInitShape<Method['input']>} request
   * @param {CallOptions} [options]
   * @returns {Promise<MessageShape<Method['output']>[]>}
   */
  async responses(method, request, options) {
    const stream = await this.open(method, options);
    stream.send(request);
    stream.halfClose();
    /** @type {MessageShape<Method['output']>[]} */
    const responses = [];
    for (let next = await stream.next(); next !== undefined; next = await stream.next()) responses.push(next);
    return responses;
  }

  /**
   * Starts a call. `next` resolves to its next response, or to `undefined` at its end, or rejects with `CallError`.
   *
   * @template {DescMethod} Method
   * @param {Method} method
   * @param {CallOptions} [options]
   */
  async open(method, { timeoutMs = callTimeoutMs, token } = {}) {
    /** @type {(MessageShape<Method['output']> | CallError | undefined)[]} */
    const received = [];
    let wake = () => {};
    const receive = (/** @type {(typeof received)[number]} */ item) => {
      received.push(item);
      wake();
    };
    const metadata = token ? [{ name: 'token', value: token }] : [];
    const head = new CallHead(`/${method.parent.typeName}/${method.name}`, `127.0.0.1:${this.#port}`, { metadata });
    const output = /** @type {Method['output']} */ (method.output);
    const call = (await this.#connect(timeoutMs)).open(
      head,
      {
        message: (_call, bytes, start, end) => receive(fromBinary(output, bytes.slice(start, end))),
        ended: (_call, code, text) => receive(code === grpcCode.ok ? undefined : new CallError(code, text)),
      },
      timeoutMs,
    );
    return {
      send: (/** @type {MessageInitShape<Method['input']>} */ request) => call.send(encoded(method.input, request)),
      halfClose: () => call.halfClose(),
      cancel: () => call.cancel(),
      async next() {
        if (received.length === 0) await new Promise((resolve) => (wake = () => resolve(undefined)));
        const item = received.shift();
        if (item instanceof CallError) throw item;
        return item;
      },
    };
  }

  close() {
    this.#dialer.close();
  }

  /** @param {number} timeoutMs */
  async #connect(timeoutMs) {
    for (const deadlineMs = performance.now() + timeoutMs; !this.#connection?.http2.open; await sleep(2)) {
      if (!this.#isRunning() || performance.now() > deadlineMs)
        throw new CallError(grpcCode.unavailable, 'not connected');
      this.#dialing ??= this.#dialer
        .dial({ host: '127.0.0.1', port: this.#port, dialTimeoutMs })
        .then(
          (connection) => (this.#connection = connection),
          () => sleep(redialMs),
        )
        .finally(() => (this.#dialing = undefined));
    }
    return this.#connection;
  }
}
