/** HTTP/2 requests that are not gRPC, as exchanges. */
import type { Bytes } from '../base/bytes.js';
import type { PlainExchange, PlainHandler } from '../wire/grpc/plain.js';
import { Exchange, pendingReceiver, type Receiver, type ResponseHeaders, type Serve } from './exchange.js';
import { badRequest, type HttpHead, readTarget } from './message.js';

/** Endpoints that buffer the body reject one that is longer than `bodyBytesMax`. */
export function plainHandler(serve: Serve, { bodyBytesMax }: { readonly bodyBytesMax: number }): PlainHandler {
  const receiverOf = ({ state }: PlainExchange): Receiver => (state instanceof Http2Exchange ? state.receiver : {});
  return {
    request(plain) {
      const exchange = new Http2Exchange(plain, bodyBytesMax);
      plain.state = exchange;
      if (exchange.hasValidTarget) exchange.receiver = serve(exchange);
      else exchange.respond(badRequest);
    },
    data: (plain, bytes, start, end) => receiverOf(plain).data?.(bytes, start, end),
    requestEnded: (plain) => receiverOf(plain).received?.(),
    aborted(plain, byServer) {
      if (plain.state instanceof Http2Exchange) plain.state.reportStatus(0);
      receiverOf(plain).canceled?.(byServer);
    },
    drained: (plain) => receiverOf(plain).drained?.(),
  };
}

/** HTTP/1.1 headers about the connection, which are not allowed in HTTP/2. Source: RFC 9113, section 8.2.2. */
const hopByHopHeaders = new Set(['connection', 'keep-alive', 'transfer-encoding']);

class Http2Exchange extends Exchange {
  readonly #plain: PlainExchange;
  readonly hasValidTarget: boolean;
  receiver = pendingReceiver;

  constructor(plain: PlainExchange, bodyBytesMax: number) {
    const target = readTarget(plain.path);
    const headers = headersOf(plain);
    const { host = '' } = headers;
    super({ method: plain.method, path: '', query: '', ...target, host, headers, ...plain.info }, bodyBytesMax);
    this.#plain = plain;
    this.hasValidTarget = target !== undefined;
  }

  override get contentLength(): number {
    return Number(this.head.headers['content-length']) || 0;
  }

  get ended(): boolean {
    return this.#plain.ended;
  }

  get writable(): boolean {
    return this.#plain.writable;
  }

  protected writeHead(status: number, headers: ResponseHeaders, common: ResponseHeaders): void {
    this.#plain.writeHead(
      status,
      Object.entries({ ...common, ...headers }).filter(([name]) => !hopByHopHeaders.has(name.toLowerCase())),
    );
  }

  write(bytes: Bytes): void {
    if (this.head.method !== 'HEAD') this.#plain.write(bytes);
  }

  abort(): void {
    this.#plain.abort();
  }

  pause(): void {
    this.#plain.pause();
  }

  resume(): void {
    this.#plain.resume();
  }

  end(last?: Bytes): void {
    if (last !== undefined && last.length > 0) this.write(last);
    this.#plain.end();
  }
}

/** Headers by lower-case name. Repeated headers are joined into one list. */
function headersOf(plain: PlainExchange): HttpHead['headers'] {
  const headers: Record<string, string | undefined> = {};
  for (const [name, value] of plain.headers()) {
    const before = headers[name];
    headers[name] = before === undefined ? value : `${before}${name === 'cookie' ? ';' : ','} ${value}`;
  }
  return headers;
}
