/** Rewrites a method's messages as they pass through the proxy. */
import { type DescMessage, type DescMethod, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import type { ApiError } from '../../wire/errors.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { unaryDecodeError } from '../../wire/proto/failure.js';
import type { Namespace } from './namespace.js';

export interface MessageRewriter {
  /** Returns an error if the request cannot be read. */
  request(message: Bytes): Bytes | ApiError;
  response(message: Bytes): Bytes;
}

export class NamespaceMapping implements MessageRewriter {
  readonly #method: DescMethod;
  readonly #namespace: Namespace;

  constructor(method: DescMethod, namespace: Namespace) {
    this.#method = method;
    this.#namespace = namespace;
  }

  request(bytes: Bytes): Bytes | ApiError {
    return rewriteEncoded(this.#method.input, bytes, (message) => this.#namespace.request(message));
  }

  response(bytes: Bytes): Bytes {
    const response = rewriteEncoded(this.#method.output, bytes, (message) => this.#namespace.response(message));
    return response instanceof Uint8Array ? response : bytes;
  }
}

function rewriteEncoded<Schema extends DescMessage>(
  schema: Schema,
  bytes: Bytes,
  change: <Message extends object>(message: Message) => Message,
): Bytes | ApiError {
  const decoded = decodeGenerated(schema, bytes, 0, bytes.length);
  return decoded.ok ? toBinary(schema, change(decoded.message)) : unaryDecodeError(decoded.failure);
}
