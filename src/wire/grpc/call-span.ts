/** The span of a gRPC call, with the names and attributes of OpenTelemetry's library for Go, which etcd uses. */
import { splitHostPort } from '../../base/addresses/urls.js';
import { type Attributes, Span } from '../traces/span.js';
import type { Tracer } from '../traces/tracer.js';
import { type Call, type GrpcCode, grpcCode } from './service.js';

const codeNames: Readonly<Record<GrpcCode, string>> = {
  [grpcCode.ok]: 'OK',
  [grpcCode.canceled]: 'CANCELLED',
  [grpcCode.unknown]: 'UNKNOWN',
  [grpcCode.invalidArgument]: 'INVALID_ARGUMENT',
  [grpcCode.deadlineExceeded]: 'DEADLINE_EXCEEDED',
  [grpcCode.notFound]: 'NOT_FOUND',
  [grpcCode.alreadyExists]: 'ALREADY_EXISTS',
  [grpcCode.permissionDenied]: 'PERMISSION_DENIED',
  [grpcCode.resourceExhausted]: 'RESOURCE_EXHAUSTED',
  [grpcCode.failedPrecondition]: 'FAILED_PRECONDITION',
  [grpcCode.aborted]: 'ABORTED',
  [grpcCode.outOfRange]: 'OUT_OF_RANGE',
  [grpcCode.unimplemented]: 'UNIMPLEMENTED',
  [grpcCode.internal]: 'INTERNAL',
  [grpcCode.unavailable]: 'UNAVAILABLE',
  [grpcCode.dataLoss]: 'DATA_LOSS',
  [grpcCode.unauthenticated]: 'UNAUTHENTICATED',
};

/** These codes mean that the server has failed. All others are ordinary responses. */
const serverErrorCodes: ReadonlySet<GrpcCode> = new Set([
  grpcCode.unknown,
  grpcCode.deadlineExceeded,
  grpcCode.unimplemented,
  grpcCode.internal,
  grpcCode.unavailable,
  grpcCode.dataLoss,
]);

/** Starts a span for a call to the server at `address`. Returns undefined if the call is not traced. */
export function startCallSpan(tracer: Tracer, call: Call, address: string | undefined): Span | undefined {
  const context = tracer.contextOf(call.metadata('traceparent'), call.metadata('tracestate'));
  if (context === undefined) return undefined;
  const name = call.path.slice(1);
  const attributes = { 'rpc.method': name, 'rpc.system.name': 'grpc', ...addressAttributes(address) };
  return new Span(tracer, context, undefined, name, attributes);
}

function addressAttributes(address = ''): Attributes {
  const split = splitHostPort(address);
  return split === undefined ? {} : { 'server.address': split.host, 'server.port': Number(split.port) };
}

export function endCallSpan(span: Span, code: GrpcCode, text: string): void {
  span.attributes['rpc.response.status_code'] = codeNames[code];
  if (serverErrorCodes.has(code)) span.failure = text;
  span.end();
}
