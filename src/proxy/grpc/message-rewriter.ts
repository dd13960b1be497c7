/** Rewrites a method's messages as they pass through the proxy. */
import { type DescMessage, type DescMethod, toBinary } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { type ApiError, errors } from '../../wire/errors.js';
import { decodeGenerated } from '../../wire/messages/generated.js';
import { TxnRequest } from '../../wire/messages/txn-request.js';
import { unaryDecodeError } from '../../wire/proto/failure.js';
import type { Namespace } from './namespace.js';

/**
 * Limits the operations in a transaction, because rewriting allocates several objects for each. By default, a member
 * allows 128 per list.
 */
const operationsMax = 50_000;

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
    if (this.#method.name === 'Txn' && bytes.length > operationsMax && operationsIn(bytes) > operationsMax)
      return errors.tooManyOps;
    return rewriteEncoded(this.#method.input, bytes, (message) => this.#namespace.request(message));
  }

  response(bytes: Bytes): Bytes {
    const response = rewriteEncoded(this.#method.output, bytes, (message) => this.#namespace.response(message));
    return response instanceof Uint8Array ? response : bytes;
  }
}

/** Counts the compares and operations of a transaction, at any depth. */
function operationsIn(bytes: Bytes): number {
  const txn = new TxnRequest();
  txn.decode(bytes, 0, bytes.length);
  let count = 0;
  const open = [txn];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    count += next.compare.length + next.success.length + next.failure.length;
    for (const op of next.success.concat(next.failure)) if (op.kind === 'txn') open.push(op);
  }
  return count;
}

function rewriteEncoded<Schema extends DescMessage>(
  schema: Schema,
  bytes: Bytes,
  change: <Message extends object>(message: Message) => Message,
): Bytes | ApiError {
  const decoded = decodeGenerated(schema, bytes, 0, bytes.length);
  return decoded.ok ? toBinary(schema, change(decoded.message)) : unaryDecodeError(decoded.failure);
}
