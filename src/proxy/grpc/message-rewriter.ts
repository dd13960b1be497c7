/** Rewrites a method's messages as they pass through the proxy. */

import { type DescMethod, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { proxyPlanOf } from '../../base/memory-plan.js';
import type { ApiError } from '../../wire/errors.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { unaryDecodeError } from '../../wire/proto/failure.js';
import type { Namespace } from './namespace.js';

export interface MessageRewriter {
  /** Returns an error if the request cannot be read. */
  request(message: Bytes): Bytes | ApiError;
  /** Returns new bytes. */
  response(message: Bytes): Bytes;
  /** A response is rewritten as a whole, so it must fit into memory several times. */
  readonly responseBytesMax: number;
}

export class NamespaceMapping implements MessageRewriter {
  readonly #method: DescMethod;
  readonly #namespace: Namespace;
  readonly #memoryLimitBytes: () => number;

  constructor(method: DescMethod, namespace: Namespace, memoryLimitBytes: () => number) {
    this.#method = method;
    this.#namespace = namespace;
    this.#memoryLimitBytes = memoryLimitBytes;
  }

  get responseBytesMax(): number {
    return proxyPlanOf(this.#memoryLimitBytes()).responseBytes;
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
