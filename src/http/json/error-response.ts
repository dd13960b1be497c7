/** Errors as the gateway sends them: an HTTP status, and an object with gRPC's code and text. */
import { utf8 } from '../../base/bytes.js';
import { jsonText } from '../../base/text/json.js';
import type { ApiError } from '../../wire/errors.js';
import type { GrpcCode } from '../../wire/grpc/service.js';
import { grpcCode } from '../../wire/grpc/service.js';
import type { Exchange } from '../exchange.js';

/** Source: grpc-gateway's `HTTPStatusFromCode`. */
const httpStatus: Readonly<Record<GrpcCode, number>> = {
  0: 200,
  1: 499,
  2: 500,
  3: 400,
  4: 504,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 501,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};

export const jsonHeaders = { 'Content-Type': 'application/json' } as const;

/** Responds with an error. The response must not have started. */
export function sendError(exchange: Exchange, { code, text }: ApiError): void {
  // The text is safe in a header, because authentication errors contain no line breaks.
  const challenge = code === grpcCode.unauthenticated ? { 'WWW-Authenticate': text } : {};
  exchange.respond({
    status: httpStatus[code],
    headers: { ...jsonHeaders, ...challenge },
    body: JSON.stringify({ code, message: text }),
  });
}

/** Ends a response stream with an error, whether or not it has started. */
export function sendStreamError(exchange: Exchange, { code, text }: ApiError): void {
  exchange.begin(httpStatus[code], jsonHeaders);
  exchange.end(utf8(`${jsonText({ error: { code, message: text } })}\n`));
}

export const tooLarge = (bytes: number, max: number): ApiError => ({
  code: grpcCode.resourceExhausted,
  text: `grpc: received message larger than max (${bytes} vs. ${max})`,
});
