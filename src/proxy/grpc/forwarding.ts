/** A method that is forwarded to the cluster. It takes one request, and returns one message or a stream. */
import type { DescMethod } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { canHedge } from '../../client/channel/retry-policy.js';
import { errors } from '../../wire/errors.js';
import { type Call, grpcCode, type Method } from '../../wire/grpc/service.js';
import { transitSizes } from '../../wire/transit/budget.js';
import { Slot, type SlotPool } from './call-slots.js';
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
  readonly #slots: SlotPool | undefined;

  constructor(
    { path, kind, isLongLived }: ForwardedMethod,
    upstream: Upstream,
    { mapping, settled, slots }: Partial<Pick<Route, 'mapping' | 'settled'>> & { slots?: SlotPool | undefined } = {},
  ) {
    this.kind = kind;
    this.isLongLived = isLongLived;
    this.#path = path;
    this.#slots = slots;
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
    // A read may wait long at its member, behind slow readers. In the lane, it would keep writes waiting too.
    if (request.length > transitSizes.smallBytes && canHedge(this.#path, request) && !call.memory.leaveLane())
      return call.fail(errors.transitFull.code, errors.transitFull.text);
    const sent = this.#route.mapping?.request(request) ?? request;
    if (!(sent instanceof Uint8Array)) return call.fail(sent.code, sent.text);
    if (this.#slots === undefined) return this.#begin(call, sent);
    const slot = this.#slots.take(call, (slot) => (call.ended ? slot.release() : this.#begin(call, sent, slot)));
    if (!(call.state instanceof ForwardedCall)) call.state = slot;
  }

  #begin(call: Call, request: Bytes, slot?: Slot): void {
    this.#upstream.channel.submit(this.#path, callOptionsOf(call), (dispatcher, settings) => {
      const forwarded = new ForwardedCall(dispatcher, settings, call, this.#route, request);
      forwarded.slot = slot;
      call.state = forwarded;
      return forwarded;
    });
  }

  canceled(call: Call): void {
    if (call.state instanceof ForwardedCall) call.state.cancelByClient();
    else if (call.state instanceof Slot) call.state.release();
  }

  drained(call: Call): void {
    if (call.state instanceof ForwardedCall) call.state.resumeReading();
  }
}
