/**
 * The JSON gateway: etcd's gRPC methods for clients that speak only HTTP.
 *
 *     POST /v3/kv/put {"key":"Zm9v","value":"YmFy"}   ->   {"header":{...}}
 *
 * A request is converted to protobuf and handed to the same method that serves gRPC, and its response is converted
 * back. So both pass the same checks, and there is no second connection as in etcd.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import { localLoginPath } from '../../auth/local-logins.js';
import { type ApiError, errors } from '../../wire/errors.js';
import { catchUpMs, grpcCode, type Services } from '../../wire/grpc/service.js';
import { isFromDashboard } from '../dashboard-requests.js';
import { bodiless, type Exchange, type Receiver, type Serve } from '../exchange.js';
import { errorResponse } from '../message.js';
import { Endpoint, type GatewayOptions, GatewayState } from './endpoint.js';
import { sendError } from './error-response.js';
import { GatewayHead } from './head.js';
import { validateMetadata } from './metadata.js';
import { gatewayPaths, ownPaths, pastWatchPath } from './paths.js';
import { RequestStream } from './request-stream.js';
import { UnaryRequest } from './unary-request.js';
import { isWebSocketUpgrade } from './web-socket/handshake.js';
import { serveWebSocket } from './web-socket/web-socket.js';

/** The gateway ignores certificate names, except for the dashboard, so it rejects clients that rely on one. */
const commonNameText =
  'CommonName of client sending a request against gateway will be ignored and not used as expected';
const rejectCommonName = bodiless((_, respond) => respond(errorResponse(400, commonNameText)));

const notFound: ApiError = { code: grpcCode.notFound, text: 'Not Found' };
const wrongMethod: ApiError = { code: grpcCode.unimplemented, text: 'Method Not Allowed' };

/** A `WatchRequest` with an empty `progress_request`. */
const progressRequest = Uint8Array.of(0x1a, 0);

export class Gateway {
  readonly #state: GatewayState;
  readonly #endpoints: ReadonlyMap<string, Endpoint>;
  readonly #pastWatches = new Set<RequestStream>();
  #catchUpUntilMs = 0;

  constructor(methods: Services, options: GatewayOptions) {
    this.#state = new GatewayState(methods, options);
    const endpointOf = ([path, method]: [string, DescMethod]) => [path, new Endpoint(method, this.#state)] as const;
    const own = methods.has(localLoginPath) ? Object.entries(ownPaths) : [];
    this.#endpoints = new Map([...Object.entries(gatewayPaths), ...own].map(endpointOf));
  }

  readonly serve: Serve = (exchange) => {
    const { headers, commonName = '' } = exchange.head;
    if (commonName !== '' && !this.#state.options.guard.allowsAll && !isFromDashboard(exchange.head))
      return rejectCommonName(exchange);
    return isWebSocketUpgrade(headers) ? serveWebSocket(exchange, this.#call) : this.#call(exchange);
  };

  readonly #call: Serve = (exchange) => {
    const { method, path, headers, commonName = '' } = exchange.head;
    const endpoint = this.#endpoints.get(path);
    if (endpoint === undefined) return rejectAfterBody(exchange, notFound);
    if (method !== 'POST') return rejectAfterBody(exchange, wrongMethod);
    const reason = validateMetadata(headers);
    if (reason !== undefined) return rejectAfterBody(exchange, { code: grpcCode.invalidArgument, text: reason });
    const head = new GatewayHead(endpoint, exchange.head);
    if (endpoint.method.kind === 'bidi') {
      const stream = new RequestStream(exchange, head);
      if (path === pastWatchPath) this.#pastWatches.add(stream);
      return stream;
    }
    // Do not cache the route for a certificate or a web page. Either may be rejected once authentication is switched.
    if (commonName === '' && headers.origin === undefined) exchange.cacheRoute((next) => new UnaryRequest(next, head));
    return new UnaryRequest(exchange, head);
  };

  /** Ends calls whose deadline has passed. Must be called a few times a second. */
  tick(nowMs: number): void {
    const { abortable, uncanceled } = this.#state;
    for (const call of uncanceled.splice(0)) call.method.canceled?.(call, true);
    for (const call of abortable) if (call.deadlineMs <= nowMs) call.abandon(errors.contextDeadlineExceeded);
    for (const stream of this.#pastWatches)
      if (stream.hasEnded) this.#pastWatches.delete(stream);
      else stream.deliverIfCaughtUp(progressRequest);
    if (this.#state.isDraining) this.#endLongLived(nowMs);
  }

  /** Ends the long-lived calls at shutdown, once they have caught up. A second call ends the wait for that. */
  drain(): void {
    const nowMs = this.#state.nowMs();
    this.#catchUpUntilMs = nowMs + (this.#state.isDraining ? 0 : catchUpMs);
    this.#state.isDraining = true;
    this.#endLongLived(nowMs);
  }

  #endLongLived(nowMs: number): void {
    for (const call of this.#state.abortable) {
      const { method } = call;
      if (method.isLongLived !== true || (nowMs < this.#catchUpUntilMs && method.isBehind?.(call) === true)) continue;
      method.beforeEnd?.(call);
      call.abandon(errors.stopped);
    }
  }
}

/** Sends the error once the request is complete, because the client may not read before that. */
function rejectAfterBody(exchange: Exchange, error: ApiError): Receiver {
  return { received: () => sendError(exchange, error) };
}
