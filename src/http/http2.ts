/** Adapts non-gRPC HTTP/2 requests to `Exchange`. */
import type { Bytes } from '../base/bytes.js';
import type { NonGrpcExchange, NonGrpcHandler } from '../wire/grpc/non-grpc.js';
import type { CallMemory } from '../wire/transit/call-memory.js';
import { Exchange, pendingReceiver, type Receiver, type ResponseHeaders, type Serve } from './exchange.js';
import { badRequest, type HttpHead, parseTarget } from './message.js';

/** Endpoints that buffer the body reject one that is longer than `bodyBytesMax`. */
export function nonGrpcHandler(serve: Serve, { bodyBytesMax }: { readonly bodyBytesMax: number }): NonGrpcHandler {
  const receiverOf = ({ state }: NonGrpcExchange): Receiver => (state instanceof Http2Exchange ? state.receiver : {});
  return {
    request(stream) {
      const exchange = new Http2Exchange(stream, bodyBytesMax);
      stream.state = exchange;
      if (exchange.hasValidTarget) exchange.receiver = serve(exchange);
      else exchange.respond(badRequest);
    },
    data: (stream, bytes, start, end) => receiverOf(stream).data?.(bytes, start, end),
    requestEnded: (stream) => receiverOf(stream).received?.(),
    aborted(stream, byServer) {
      if (stream.state instanceof Http2Exchange) stream.state.reportStatus(0);
      receiverOf(stream).canceled?.(byServer);
    },
    drained: (stream) => receiverOf(stream).drained?.(),
  };
}

/** HTTP/1.1 headers about the connection, which are not allowed in HTTP/2. Source: RFC 9113, section 8.2.2. */
const hopByHopHeaders = new Set(['connection', 'keep-alive', 'transfer-encoding']);

class Http2Exchange extends Exchange {
  readonly #stream: NonGrpcExchange;
  readonly hasValidTarget: boolean;
  receiver = pendingReceiver;

  constructor(stream: NonGrpcExchange, bodyBytesMax: number) {
    const target = parseTarget(stream.path);
    const headers = headersOf(stream);
    const { host = '' } = headers;
    const { method, connection } = stream;
    super({ method, path: '', query: '', ...target, host, headers, ...connection.info, connection }, bodyBytesMax);
    this.#stream = stream;
    this.hasValidTarget = target !== undefined;
  }

  override get contentLength(): number {
    return Number(this.head.headers['content-length']) || 0;
  }

  get ended(): boolean {
    return this.#stream.ended;
  }

  get writable(): boolean {
    return this.#stream.writable;
  }

  override get roomBytes(): number {
    return this.#stream.roomBytes;
  }

  override get memory(): CallMemory {
    return this.#stream.memory;
  }

  protected override expectBody(bufferedBytes: number, expectedBytes: number): boolean {
    return this.#stream.buffering(bufferedBytes, expectedBytes);
  }

  protected writeHead(status: number, headers: ResponseHeaders, common: ResponseHeaders): void {
    this.#stream.begin(
      status,
      Object.entries({ ...common, ...headers }).filter(([name]) => !hopByHopHeaders.has(name.toLowerCase())),
    );
  }

  write(bytes: Bytes): void {
    if (this.head.method !== 'HEAD') this.#stream.write(bytes);
  }

  abort(): void {
    this.#stream.abort();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  end(last?: Bytes): void {
    if (last !== undefined && last.length > 0) this.write(last);
    this.#stream.end();
  }
}

/** Headers by lower-case name. Repeated headers are joined into one list. */
function headersOf(stream: NonGrpcExchange): HttpHead['headers'] {
  const headers: Record<string, string | undefined> = {};
  for (const [name, value] of stream.headers()) {
    const before = headers[name];
    headers[name] = before === undefined ? value : `${before}${name === 'cookie' ? ';' : ','} ${value}`;
  }
  return headers;
}
