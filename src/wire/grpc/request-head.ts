/**
 * Parses gRPC request headers into the method to call, or an immediate error. The texts and status codes are grpc-go's.
 * A head is built once per header block, and all requests with the same block share it.
 */
import { ClientCounters, MethodCounters, RequestCount } from '../../base/metrics/counters.js';
import { nameKind } from '../http2/header-field.js';
import type { HeaderBlock } from '../http2/hpack-decoder.js';
import type { GrpcCode, Method, Services } from './service.js';
import { grpcCode, grpcContentType } from './service.js';
import { parseTimeout, quote } from './status.js';

/** A response without messages. `httpStatus` is 200 for a gRPC error, and differs if the request is not valid gRPC. */
export interface ErrorResponse {
  readonly httpStatus: number;
  readonly code: GrpcCode;
  readonly text: string;
  /** Whether the response lists the supported compressions. */
  readonly acceptEncoding: boolean;
}

/** For methods whose calls are not counted. */
export const dummyCounters = new MethodCounters('', 'unary');

const dummyRequestCount = new RequestCount('unary', '');

export class RequestHead {
  path = '';
  httpMethod = '';
  /** Content type of the response: `application/grpc` with the subtype of the request. */
  contentType = grpcContentType;
  timeoutMs = Number.POSITIVE_INFINITY;
  /** `grpc-encoding`, when it is not `identity`. */
  encoding = '';
  method: Method | undefined = undefined;
  counters = dummyCounters;
  requests = dummyRequestCount;
  /** The client's version, from `client-api-version`. */
  clientVersion = 'unknown';
  error: ErrorResponse | undefined = undefined;
  isNonGrpc = false;

  constructor(readonly block: HeaderBlock) {}
}

/** Resolves request headers to one of the server's methods, or to an error response. */
export class MethodRegistry {
  constructor(
    readonly methods: Services,
    readonly canInflate: (encoding: string) => boolean,
    readonly counters: ReadonlyMap<string, MethodCounters>,
    readonly traffic = new ClientCounters(),
  ) {}

  headOf(block: HeaderBlock): RequestHead {
    if (block.derived instanceof RequestHead && this.#isCurrent(block.derived)) return block.derived;
    const head = new RequestHead(block);
    head.error = this.#parseFields(head) ?? this.#findMethod(head);
    block.derived = head;
    return head;
  }

  /** False if a cached head is stale. The server's methods are replaced when a learner becomes a voter. */
  #isCurrent({ method, path }: RequestHead): boolean {
    return method === undefined || method === this.methods.get(path);
  }

  /** Fills `head` from its header fields. Returns the error that grpc-go would report first, if any. */
  #parseFields(head: RequestHead): ErrorResponse | undefined {
    let contentType = '';
    let isGrpc = false;
    let hosts = 0;
    let authorities = 0;
    let malformed: ErrorResponse | undefined;
    for (const { kind, name, value } of head.block.fields) {
      if (kind === nameKind.path) head.path = value;
      else if (kind === nameKind.method) head.httpMethod = value;
      else if (kind === nameKind.grpcEncoding) head.encoding = value === 'identity' ? '' : value;
      else if (kind === nameKind.host) hosts++;
      else if (kind === nameKind.authority) authorities++;
      else if (kind === nameKind.contentType) {
        if (isGrpcType(value)) {
          isGrpc = true;
          head.contentType = responseContentType(value);
        } else contentType = value;
      } else if (kind === nameKind.grpcTimeout) {
        const timeoutMs = parseTimeout(value);
        if (typeof timeoutMs === 'number') head.timeoutMs = timeoutMs;
        else malformed = errorResponse(400, grpcCode.internal, `malformed grpc-timeout: ${timeoutMs}`);
      } else if (kind === nameKind.other && name === 'client-api-version') {
        head.clientVersion = value;
      } else if (kind === nameKind.other && name.endsWith('-bin')) {
        const at = invalidBase64Offset(value);
        if (at < 0) continue;
        const reason = `malformed binary metadata ${quote(value)} in header ${quote(name)}`;
        malformed = errorResponse(400, grpcCode.internal, `${reason}: illegal base64 data at input byte ${at}`);
      }
    }
    if (hosts > 1) {
      const counts = `num values of :authority: ${authorities}, num values of host: ${hosts}`;
      return errorResponse(400, grpcCode.internal, `${counts}, both must only have 1 value as per HTTP/2 spec`);
    }
    if (!isGrpc) {
      head.isNonGrpc = true;
      return errorResponse(415, grpcCode.invalidArgument, `invalid gRPC request content-type ${quote(contentType)}`);
    }
    if (malformed !== undefined) return malformed;
    if (hosts + authorities === 0) return errorResponse(400, grpcCode.internal, 'no host or :authority header present');
    if (head.httpMethod === 'POST') return undefined;
    const text = `Received a HEADERS frame with :method ${quote(head.httpMethod)} which should be POST`;
    return errorResponse(405, grpcCode.internal, text);
  }

  /** Not cached, because methods may be added after the server was created. */
  #hasService(service: string): boolean {
    for (const path of this.methods.keys()) if (path.startsWith(`/${service}/`)) return true;
    return false;
  }

  /** Finds the method, or returns why the call cannot be served. */
  #findMethod(head: RequestHead): ErrorResponse | undefined {
    if (head.timeoutMs <= 0) return errorResponse(200, grpcCode.deadlineExceeded, 'context deadline exceeded');
    head.method = this.methods.get(head.path);
    head.counters = this.counters.get(head.path) ?? dummyCounters;
    if (head.method !== undefined) {
      head.requests = this.traffic.requestsOf(head.method.kind === 'unary' ? 'unary' : 'stream', head.clientVersion);
    }
    if (head.method === undefined)
      return errorResponse(200, grpcCode.unimplemented, this.#unknownMethodText(head.path));
    if (head.encoding === '' || this.canInflate(head.encoding)) return undefined;
    const text = `grpc: Decompressor is not installed for grpc-encoding ${quote(head.encoding)}`;
    return { ...errorResponse(200, grpcCode.unimplemented, text), acceptEncoding: true };
  }

  #unknownMethodText(path: string): string {
    const slash = path.lastIndexOf('/');
    if (!path.startsWith('/') || slash === 0) return `malformed method name: ${quote(path)}`;
    const service = path.slice(1, slash);
    if (!this.#hasService(service)) return `unknown service ${service}`;
    return `unknown method ${path.slice(slash + 1)} for service ${service}`;
  }
}

function errorResponse(httpStatus: number, code: GrpcCode, text: string): ErrorResponse {
  return { httpStatus, code, text, acceptEncoding: false };
}

function isGrpcType(value: string): boolean {
  return (
    value === grpcContentType || value.startsWith(`${grpcContentType}+`) || value.startsWith(`${grpcContentType};`)
  );
}

/** Like grpc-go, echoes the request's subtype, always after a `+`, even if the request used a `;`. */
function responseContentType(value: string): string {
  const subtype = value.slice(grpcContentType.length + 1);
  return subtype === '' ? grpcContentType : `${grpcContentType}+${subtype}`;
}

/** Offset at which a value stops being valid base64, padded or not. -1 if all of it is valid. */
export function invalidBase64Offset(value: string): number {
  const [letters = ''] = /^[A-Za-z0-9+/]*/.exec(value) ?? [];
  const padding = value.slice(letters.length);
  const missing = (4 - (letters.length % 4)) % 4;
  if (missing < 3 && (padding === '' || padding === '='.repeat(missing))) return -1;
  return letters.length;
}
