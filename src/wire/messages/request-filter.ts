/**
 * The first check of a client's request, in a member and in the gRPC proxy. It runs before anything decodes the request.
 *
 * It brings the request into canonical form, because versions of etcd disagree about other forms. To etcd before 3.5.37,
 * 3.6.18 and 3.7.5, a `range_end` that is present but empty means "all later keys", and before 3.7, a logged field of
 * the wrong wire type is a fatal error. It also rejects a request whose objects would not fit into memory.
 *
 * A pattern is rejected in every request but a range. etcd would ignore it, and delete or compare the whole range.
 *
 * Logged entries never pass through here, so they do the same in every release.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { Auth, Cluster, KV, Lease, Maintenance, RangeRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { Health } from '../../gen/grpc/health/v1/health_pb.js';
import { History } from '../../gen/quoratepb/history_pb.js';
import { Indexes } from '../../gen/quoratepb/indexes_pb.js';
import { Election } from '../../gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../gen/v3lockpb/v3lock_pb.js';
import { type ApiError, errors } from '../errors.js';
import { Inspection, type Shape, shapeOf, toCanonical } from '../proto/canonical.js';
import { decodeFailure, streamDecodeError, unaryDecodeError } from '../proto/failure.js';
import { globField } from './glob-fields.js';
import { exactQuotaField } from './status-request.js';
import { txnDepthMax } from './txn-request.js';

/** The most comparisons and operations in a transaction, at all depths together. They take about 30 MB when decoded. */
export const txnElementsMax = 100_000;

/** Each nested transaction is two messages deep, with the operation that holds it. */
const depthMax = 2 * txnDepthMax + 1;

export interface RequestLimits {
  /** The most elements in all lists of a request. */
  readonly elementsMax: number;
  /** The number of an unknown field that is kept. The simulator follows its requests into the log by one. */
  readonly markerField?: number | undefined;
}

const inspection = new Inspection();

export class RequestFilter {
  readonly #method: DescMethod;
  readonly #limits: RequestLimits;
  #shape: Shape | undefined;

  constructor(method: DescMethod, limits: RequestLimits) {
    this.#method = method;
    this.#limits = limits;
  }

  /** Returns undefined if `bytes[start, end)` may pass as it is, and otherwise its canonical form or an error. */
  apply(bytes: Bytes, start: number, end: number): Bytes | ApiError | undefined {
    this.#shape ??= this.#compile();
    const method = this.#method;
    const failure = inspection.run(this.#shape, bytes, start, end);
    if (failure !== decodeFailure.none)
      return method.methodKind === 'unary' ? unaryDecodeError(failure) : streamDecodeError(failure);
    if (inspection.elements > this.#limits.elementsMax || inspection.depth > depthMax)
      return method === KV.method.txn ? errors.tooManyOps : errors.requestTooLarge;
    if (inspection.hasRejectedField) return errors.globNotAllowed;
    return inspection.isCanonical ? undefined : toCanonical(this.#shape, bytes, start, end);
  }

  #compile(): Shape {
    const { markerField } = this.#limits;
    const extraFields = this.#method === Maintenance.method.status ? [exactQuotaField] : [];
    if (markerField !== undefined) extraFields.push(markerField);
    const { input } = this.#method;
    return shapeOf(input, extraFields, input === RangeRequestSchema ? 0 : globField);
  }
}

/** The methods that take one request, by their paths. The two that take a stream decode it in place. */
export const singleRequestMethods: ReadonlyMap<string, DescMethod> = new Map([
  ...[KV, Lease, Cluster, Maintenance, Auth, Election, Lock, Health, History, Indexes]
    .flatMap(({ typeName, methods }) => methods.map((method) => [`/${typeName}/${method.name}`, method] as const))
    .filter(([, { methodKind }]) => methodKind !== 'bidi_streaming'),
  ['/quorate.Auth/AuthenticateLocally', Auth.method.authenticate],
]);
