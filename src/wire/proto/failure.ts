/**
 * Decoding errors. A decoder returns one as a number, where 0 means no error. Decoders never throw.
 *
 * The texts are those of Go's protobuf 1.36 and of grpc-go, because etcd clients may already know them.
 */
import { grpcCode } from '../grpc/service.js';

export const decodeFailure = { none: 0, malformed: 1, invalidUtf8: 2, tooDeep: 3 } as const;
export type DecodeFailure = (typeof decodeFailure)[keyof typeof decodeFailure];

/** Maximum nesting depth of messages, including the outermost one. This is protobuf-go's limit. */
export const messageDepthMax = 10_000;

const texts: Readonly<Record<DecodeFailure, string>> = {
  0: '',
  1: 'proto: cannot parse invalid wire-format data',
  2: 'string field contains invalid UTF-8',
  3: 'proto: exceeded maximum recursion depth',
};

export const failureText = (failure: DecodeFailure): string => texts[failure];

/** The status of a unary call whose request cannot be decoded. */
export function unaryDecodeError(failure: DecodeFailure) {
  return { code: grpcCode.internal, text: `grpc: error unmarshalling request: ${texts[failure]}` };
}

/** The status of a streaming call, in either direction, when a message cannot be decoded. */
export function streamDecodeError(failure: DecodeFailure) {
  return { code: grpcCode.internal, text: `grpc: failed to unmarshal the received message: ${texts[failure]}` };
}
