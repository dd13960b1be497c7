/**
 * gRPC over HTTP/2, server side.
 *
 *     const server = createGrpcServer(services, { inflate });
 *     const connection = server.connect({ facts, pool, nowMs, wake });
 *     connection.receive(chunk, nowMs);            // calls methods, which reply into the output
 *     for (const bytes of connection.takeOutput()) socket.write(bytes);
 *
 * `net/listener.ts` does this for real sockets.  `wake` is called when the output queue becomes non-empty.
 */

import { ClientCounters, type MethodCounters } from '../../base/metrics/counters.js';
import type { ConnectionInfo } from '../connection-info.js';
import { type ConnectionLimits, connectionDefaults } from '../http2/limits.js';
import type { ChunkPool } from '../http2/output.js';
import type { Tracer } from '../traces/tracer.js';
import { type Link, TransitBudget } from '../transit/budget.js';
import type { Inflate } from './decompression.js';
import { InboxPool } from './inbox.js';
import type { ReceiverLimits } from './message-receiver.js';
import type { NonGrpcHandler } from './non-grpc.js';
import { MethodRegistry } from './request-head.js';
import { ServerConnection } from './server-connection.js';
import type { Services } from './service.js';
import { type SlowCallOptions, SlowCalls } from './slow-calls.js';

export interface GrpcLimits extends ConnectionLimits, ReceiverLimits {}

export const grpcDefaults: GrpcLimits = {
  ...connectionDefaults,
  /** etcd's `max-request-bytes` plus 512 KiB. */
  messageBytesMax: 2_097_152,
};

export interface GrpcServerOptions extends Partial<GrpcLimits> {
  /** Handles requests that are not gRPC. Without it they are rejected with status 415, as in grpc-go. */
  readonly plain?: NonGrpcHandler;
  /** Decompressors by their name in `grpc-encoding`. Other compressions are rejected. */
  readonly inflate?: Readonly<Record<string, Inflate>>;
  /** Counters of calls and messages, by path. */
  readonly counters?: ReadonlyMap<string, MethodCounters>;
  /** Counts the bytes of messages and the versions of clients. */
  readonly traffic?: ClientCounters;
  /** If set, the duration of every call is measured. */
  readonly clock?: () => number;
  /** If set, slow unary calls are reported. */
  readonly slow?: SlowCallOptions;
  /** The budget for bytes in transit, whose owner must call `tick`. By default, it is that of a large member. */
  readonly transit?: TransitBudget;
  /** If set, calls are traced. */
  readonly tracer?: Tracer;
  /** If set, it holds the open connections. */
  readonly connections?: Set<ServerConnection>;
}

/** What a connection needs from its environment. */
export interface ConnectionHost {
  readonly facts: ConnectionInfo;
  readonly link?: Link;
  readonly pool: ChunkPool;
  readonly nowMs: number;
  /** Called when the output queue becomes non-empty. */
  readonly wake: () => void;
}

export interface GrpcServer {
  readonly limits: GrpcLimits;
  connect(host: ConnectionHost): ServerConnection;
}

export function createGrpcServer(services: Services, options: GrpcServerOptions = {}): GrpcServer {
  const {
    inflate = {},
    plain: nonGrpc,
    clock,
    transit = new TransitBudget(),
    traffic = new ClientCounters(),
    ...others
  } = options;
  const { counters = new Map<string, MethodCounters>(), slow: slowOptions, tracer, connections, ...overrides } = others;
  const slow = slowOptions === undefined ? undefined : new SlowCalls(slowOptions);
  // As in grpc-go, 0 means no limit.
  const concurrentStreamsMax = overrides.concurrentStreamsMax || grpcDefaults.concurrentStreamsMax;
  const limits: GrpcLimits = { ...grpcDefaults, ...overrides, concurrentStreamsMax };
  const registry = new MethodRegistry(services, (encoding) => Object.hasOwn(inflate, encoding), counters, traffic);
  const inboxes = new InboxPool();
  const deps = { registry, inflate, nonGrpc, traffic, clock, slow, tracer, transit, inboxes, connections };
  // Like etcd, do not limit pings on a TLS port shared with HTTP. There, etcd's gRPC runs in Go's HTTP server.
  const noPingPolicy = { ...limits, keepalive: { ...limits.keepalive, minTimeMs: 0, permitWithoutStream: true } };
  const limitsOf = ({ secure }: ConnectionInfo) => (secure && nonGrpc !== undefined ? noPingPolicy : limits);
  return { limits, connect: (host) => new ServerConnection(deps, limitsOf(host.facts), host) };
}
