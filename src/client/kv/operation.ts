/** The operations and comparisons of transactions. */
import type { Bytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import type {
  DeleteRangeResponse,
  KeyValue,
  PutResponse,
  RangeResponse,
  RequestOp,
  ResponseOp,
} from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import type { Derivation } from '../commit/derived-operation.js';
import type { Branches } from '../commit/plan.js';
import type { Replaced } from './codec.js';
import { createRevisionAt, leaseAt, modRevisionAt, type Property, valueAt, versionAt } from './comparison.js';
import type { PendingPut } from './expiring-put.js';
import { idOf, type Keys, type Span } from './keys.js';
import type { Pair } from './pair.js';
import {
  type AttachOptions,
  attachRequest,
  type DeleteOptions,
  type DeleteResult,
  deleteRequest,
  deleteResult,
  type Listing,
  type ListOptions,
  listing,
  type PutOptions,
  type PutResult,
  putRequest,
  putResult,
  type ReadOptions,
  rangeRequest,
  type TtlOptions,
} from './requests.js';
import type { Space } from './space.js';

/** An operation in a transaction. It has no effect until the transaction is committed. */
export interface Operation<Result> {
  readonly request: Init<RequestOp>;
  /** Decodes the result. `revision` is the revision of the transaction. */
  result(response: ResponseOp, revision: number): Result;
  /** Set if the request depends on reads. Each attempt to commit then plans it anew. @internal */
  readonly derivation?: Derivation;
  /** For a derived operation, a plain one with the same options. @internal */
  readonly like?: Operation<unknown> | undefined;
  /** Set for a nested transaction. @internal */
  readonly branches?: Branches;
  /** Rejects the options of a commit that this operation needs itself. By default, `request` shows which. @internal */
  rejectMisplaced?(options: CallOptions): void;
}

/** The base class of key and range references. */
class Ref<Written, Read> {
  protected readonly space: Space<Written, Read>;
  protected readonly span: Span;

  constructor(space: Space<Written, Read>, keys: Keys) {
    this.space = space;
    this.span = space.span(keys);
  }

  /** The number of puts since the key was created, or 0 if the key does not exist. */
  get version(): Property<number> {
    return versionAt(this.span);
  }

  /** The revision at which the key was created, or 0 if the key does not exist. */
  get createRevision(): Property<number> {
    return createRevisionAt(this.span);
  }

  /** The revision at which the key was last modified, or 0 if the key does not exist. */
  get modRevision(): Property<number> {
    return modRevisionAt(this.span);
  }

  /** The stored value, compared bytewise. Every value comparison fails if the key does not exist. */
  get value(): Property<Written> {
    return valueAt(this.span, this.space.codec);
  }

  /** The lease that the key is attached to, or `0n`. */
  get lease(): Property<bigint> {
    return leaseAt(this.span);
  }

  delete(options: DeleteOptions = {}): Operation<DeleteResult<Read>> {
    const { space, span } = this;
    return {
      request: { requestDeleteRange: deleteRequest(span, options) },
      result: ({ responseDeleteRange }, revision) =>
        deleteResult(space, responseDeleteRange as DeleteRangeResponse, revision),
    };
  }
}

/** A reference to a key, for use in transactions: `etcd.at('config/colour')`. */
export class KeyRef<Written, Read> extends Ref<Written, Read> {
  /** @internal */
  get fullKey(): Bytes {
    return this.span.key;
  }

  /** The full key as a string, with one character per byte. @internal */
  get id(): string {
    return idOf(this.span.key);
  }

  /** @internal */
  get codec(): object {
    return this.space.codec;
  }

  /** @internal */
  pairOf(stored: KeyValue): Pair<Read> {
    return this.space.pair(stored);
  }

  /** Returns a copy of a pair of this key, for a callback that may write its value back. @internal */
  forUpdate(pair: Pair<unknown>): Pair<Read> {
    return pair.forUpdate(this.space.codec, this.id);
  }

  /** Encodes a put. `old` is the pair that the value was derived from, if any. @internal */
  encodePut(value: Written, options: PutOptions & TtlOptions, old?: Replaced): PendingPut {
    return { ...putRequest(this.space, this.span, value, options, old), ttlSeconds: options.ttlSeconds };
  }

  /** Returns the operation for an encoded put. @internal */
  putting(requestPut: PendingPut): Operation<PutResult<Read>> {
    const { space } = this;
    return {
      request: { requestPut },
      result: ({ responsePut }, revision) => putResult(space, responsePut as PutResponse, revision),
    };
  }

  get(options: ReadOptions = {}): Operation<Pair<Read> | undefined> {
    const { space, span } = this;
    return {
      request: { requestRange: rangeRequest(span, options) },
      result: ({ responseRange }) => {
        const stored = responseRange?.kvs[0];
        return stored && space.pair(stored);
      },
    };
  }

  put(value: Written, options: PutOptions & TtlOptions = {}): Operation<PutResult<Read>> {
    return this.putting(this.encodePut(value, options));
  }

  /**
   * Attaches the key to another lease, or detaches it, without changing its value. Fails with `keyNotFound` if the key
   * does not exist.
   */
  attach(lease: PutOptions['lease'], options: AttachOptions = {}): Operation<PutResult<Read>> {
    return this.putting(attachRequest(this.span, lease, options));
  }
}

/**
 * A reference to a range, for use in transactions. A comparison on one of the properties below is made for each key in
 * the range, and succeeds if it holds for all of them. An empty range is treated like a single key that does not exist.
 */
export class RangeRef<Written, Read> extends Ref<Written, Read> {
  list(options: ListOptions = {}): Operation<Listing<Read>> {
    const { space, span } = this;
    return {
      request: { requestRange: rangeRequest(span, options) },
      result: ({ responseRange }, revision) => listing(space, responseRange as RangeResponse, revision),
    };
  }
}
