/** A method that is forwarded to the cluster. It takes one request, and returns one message or a stream. */
import type { DescMethod } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { isReadOnly } from '../../rpc/validate.js';
import { type Call, grpcCode, type Method } from '../../wire/grpc/service.js';
import { TxnRequest } from '../../wire/messages/txn-request.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { ForwardedCall, type Route } from './forwarded-call.js';
import { callOptionsOf, type Upstream } from './upstream.js';

export interface ForwardedMethod {
  /** The method's path, such as `/etcdserverpb.KV/Put`. */
  readonly path: string;
  readonly desc: DescMethod;
  readonly kind: Method['kind'];
  readonly isLongLived: boolean;
}

export class Forwarding implements Method {
  readonly kind: Method['kind'];
  readonly isLongLived: boolean;
  readonly #path: string;
  readonly #upstream: Upstream;
  readonly #route: Route;

  constructor(
    { path, kind, isLongLived }: ForwardedMethod,
    upstream: Upstream,
    { mapping, settled }: Partial<Pick<Route, 'mapping' | 'settled'>> = {},
  ) {
    this.kind = kind;
    this.isLongLived = isLongLived;
    this.#path = path;
    this.#upstream = upstream;
    this.#route = { kind, isLongLived, mapping, settled, receivedBytesMax: upstream.receivedBytesMax };
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const { sentBytesMax } = this.#upstream;
    if (end - start > sentBytesMax) {
      const text = `trying to send message larger than max (${end - start} vs. ${sentBytesMax})`;
      return call.fail(grpcCode.resourceExhausted, text);
    }
    const request = bytes.slice(start, end);
    const sent = this.#route.mapping?.request(request) ?? request;
    if (sent instanceof Uint8Array) this.#begin(call, sent);
    else call.fail(sent.code, sent.text);
  }

  #begin(call: Call, request: Bytes): void {
    // A member that is cut off then refuses the write at once, and it goes to another instead of timing out.
    const options = isProposal(this.#path, request)
      ? { ...callOptionsOf(call), requireLeader: true }
      : callOptionsOf(call);
    this.#upstream.channel.submit(this.#path, options, (dispatcher, terms) => {
      const forwarded = new ForwardedCall(dispatcher, terms, call, this.#route, request);
      call.state = forwarded;
      return forwarded;
    });
  }

  canceled(call: Call): void {
    if (call.state instanceof ForwardedCall) call.state.leave();
  }

  drained(call: Call): void {
    if (call.state instanceof ForwardedCall) call.state.readOn();
  }
}

const proposals = new Set(
  ['KV/Put', 'KV/DeleteRange', 'Lease/LeaseGrant', 'Lease/LeaseRevoke'].map((name) => `/etcdserverpb.${name}`),
);

function isProposal(path: string, request: Bytes): boolean {
  if (path !== '/etcdserverpb.KV/Txn') return proposals.has(path);
  const txn = new TxnRequest();
  return txn.decode(request, 0, request.length) === decodeFailure.none && !isReadOnly(txn);
}
