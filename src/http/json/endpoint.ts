/** A path of the gateway: the method behind it, the shapes of its messages, and its counters. */
import type { DescMethod } from '@bufbuild/protobuf';
import type { Guard } from '../../auth/guard.js';
import { check } from '../../base/check.js';
import { type ClientCounters, MethodCounters } from '../../base/metrics/counters.js';
import type { TaskQueue } from '../../base/tasks/task-queue.js';
import type { Method, Services } from '../../wire/grpc/service.js';
import { type SlowCallOptions, SlowCalls } from '../../wire/grpc/slow-calls.js';
import type { GatewayCall } from './call.js';
import { type MessageSchema, schemaOf } from './message-schema.js';
import { methodPathOf } from './paths.js';

/** Options shared with the gRPC server, so that gateway calls are limited, counted and logged in the same way. */
export interface GatewayOptions {
  readonly counters: ReadonlyMap<string, MethodCounters>;
  readonly traffic: ClientCounters;
  readonly messageBytesMax: number;
  readonly slow: SlowCallOptions;
  /** If set, the duration of every call is measured. */
  readonly clock?: () => number;
  /** Spreads the conversion of a large watch response over several turns. */
  readonly taskQueue?: TaskQueue;
  readonly guard: Pick<Guard, 'allowsAll'>;
}

/** The state that all endpoints share. */
export class GatewayState {
  readonly slow: SlowCalls;
  /** Calls that the server may have to end: those with a deadline, and those that last until their client leaves. */
  readonly abortable = new Set<GatewayCall>();
  /** Streams that failed while their method was sending. It is told at the next tick. */
  readonly uncanceled: GatewayCall[] = [];
  isDraining = false;

  constructor(
    /** The methods that clients can call. The map may change. */
    readonly methods: Services,
    readonly options: GatewayOptions,
  ) {
    this.slow = new SlowCalls(options.slow);
  }

  nowMs(): number {
    return this.options.slow.clock();
  }
}

export class Endpoint {
  /** `/etcdserverpb.KV/Put` */
  readonly path: string;
  readonly request: MessageSchema;
  readonly response: MessageSchema;
  readonly counters: MethodCounters;

  constructor(
    desc: DescMethod,
    readonly state: GatewayState,
  ) {
    this.path = methodPathOf(desc);
    this.request = schemaOf(desc.input);
    this.response = schemaOf(desc.output);
    this.counters = state.options.counters.get(this.path) ?? new MethodCounters(this.path, 'unary');
  }

  /** Looked up for each call, because a learner's methods differ from a voter's. */
  get method(): Method {
    const method = this.state.methods.get(this.path);
    check(method !== undefined, `${this.path} is served`);
    return method;
  }
}
