/** The operations and comparisons of transactions. */
import type { Init } from '../../base/message-table.js';
import type { DeleteRangeResponse, PutResponse, RangeResponse, RequestOp, ResponseOp } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { createRevisionAt, leaseAt, modRevisionAt, type Property, valueAt, versionAt } from './comparison.js';
import type { PendingPut } from './expiring-put.js';
import type { Keys, Span } from './keys.js';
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
  /**
   * Set if the request depends on a read. Each commit then calls it, and sends the operation that it resolves to. The
   * operations of one commit are called in order, with one `options` object that no other commit has.
   * @internal
   */
  readonly prepare?: ((options: CallOptions) => Promise<Operation<Result>>) | undefined;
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
  /** The full key as a string, with one character per byte. @internal */
  get id(): string {
    return Buffer.from(this.span.key).toString('latin1');
  }

  /**
   * Round-trips `value` through the codec, to return what a later read would see.
   * @internal
   */
  readBack(value: Written): Read {
    const { codec } = this.space;
    return codec.decode(codec.encode(value));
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
    const { space, span } = this;
    const requestPut: PendingPut = { ...putRequest(space, span, value, options), ttlSeconds: options.ttlSeconds };
    return {
      request: { requestPut },
      result: ({ responsePut }, revision) => putResult(space, responsePut as PutResponse, revision),
    };
  }

  /**
   * Attaches the key to another lease, or detaches it, without changing its value. Fails with `keyNotFound` if the key
   * does not exist.
   */
  attach(lease: PutOptions['lease'], options: AttachOptions = {}): Operation<PutResult<Read>> {
    const { space, span } = this;
    return {
      request: { requestPut: attachRequest(span, lease, options) },
      result: ({ responsePut }, revision) => putResult(space, responsePut as PutResponse, revision),
    };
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
