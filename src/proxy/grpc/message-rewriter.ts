/** Rewrites a method's messages as they pass through the proxy. */
import { type DescMethod, toBinary } from '@bufbuild/protobuf';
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
    const { input } = this.#method;
    const decoded = decodeGenerated(input, bytes, 0, bytes.length);
    return decoded.ok ? toBinary(input, this.#namespace.request(decoded.message)) : unaryDecodeError(decoded.failure);
  }

  response(bytes: Bytes): Bytes {
    return this.#namespace.response(this.#method.output, bytes);
  }
}
