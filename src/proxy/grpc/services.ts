/** The proxy's gRPC methods. Those without special handling are forwarded in canonical form. */

import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { proxyPlanOf } from '../../base/memory-plan.js';
import { RangeRequest } from '../../gen/api.js';
import type { Method, Services } from '../../wire/grpc/service.js';
import { RangeRequest as QuickRangeRequest } from '../../wire/messages/kv-requests.js';
import { RequestFilter, singleRequestMethods, txnElementsMax } from '../../wire/messages/request-filter.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { decode, encode } from '../../wire/proto/table-codec.js';
import { CachedMethod } from './cache/cached-method.js';
import { RangeCache } from './cache/range-cache.js';
import { isKvPath } from './cache/touched-spans.js';
import { CallSlots } from './call-slots.js';
import { type ForwardedMethod, Forwarding } from './forwarding.js';
import { KeepAliveProxy } from './lease/keep-alive-method.js';
import { memberListMethod, upstreamMemberList } from './member-list.js';
import { NamespaceMapping } from './message-rewriter.js';
import { Namespace } from './namespace.js';
import { PacedMethod } from './paced-method.js';
import type { Registration } from './registration.js';
import { SideChannel } from './side-channel.js';
import { Span } from './span.js';
import type { Upstream } from './upstream.js';
import { WatchProxy } from './watch/watch-method.js';
import { WatcherMemory } from './watch/watcher-memory.js';

export interface ServiceOptions extends Upstream {
  /** The address advertised to clients. If empty, clients get the members' addresses. */
  readonly advertised: string;
  /** The key prefix that clients are confined to. If empty, they see all keys. */
  readonly namespace: string;
  /** Guarantees that a read never returns older state than an earlier read. */
  readonly isOrdered?: boolean;
  /** The present memory limit of the process. Default: none. */
  readonly memoryLimitBytes?: () => number;
  readonly watchers?: WatcherMemory;
  /** The memory for events that clients may still need. By default, it follows the memory limit. */
  readonly windowBytesMax?: number;
}

export interface ProxyServices {
  readonly methods: Services;
  readonly watch: WatchProxy;
  readonly sideChannels: readonly SideChannel[];
  readonly keepAlive: KeepAliveProxy;
  readonly cache: RangeCache;
  readonly callSlots: CallSlots;
}

export function proxyServices(options: ServiceOptions, registration: Registration | undefined): ProxyServices {
  const { channel, namespace: prefix, isOrdered = false, windowBytesMax, advertised } = options;
  const namespace = prefix === '' ? undefined : new Namespace(utf8(prefix));
  const { memoryLimitBytes = () => Number.POSITIVE_INFINITY } = options;
  const { watchers = new WatcherMemory(memoryLimitBytes) } = options;
  const cache = new RangeCache();
  // Invalidate the cache, so that a client that has seen an event cannot read the older value.
  const invalidateKeys = (keys: Iterable<Bytes>) => {
    if (cache.size === 0) return;
    for (const key of keys) cache.invalidate(new Span(namespace?.request({ key }).key ?? key, noBytes));
  };
  const onRestore = () => {
    cache.clear();
    watch.restored();
  };
  const replayChannel = new SideChannel(channel, { onRestore });
  const deps = {
    nowMs: () => performance.now(),
    defer: (callback: () => void) => void setImmediate(callback),
    budgetBytes: () => windowBytesMax ?? proxyPlanOf(memoryLimitBytes()).eventBytes,
    invalidateCachedReads: invalidateKeys,
  };
  const watch = new WatchProxy({ shared: channel, replays: replayChannel }, deps, namespace, watchers);
  channel.monitor.on('historyReset', () => {
    onRestore();
    // Close the replay channel, or it would report the same restore again.
    replayChannel.close();
  });
  const renewalChannel = new SideChannel(channel);
  const keepAlive = new KeepAliveProxy(renewalChannel);
  const leaseUpstream: Upstream = {
    ...options,
    get channel() {
      return renewalChannel.channel;
    },
  };
  const callSlots = new CallSlots((callback) => queueMicrotask(callback));
  const methods = new Map<string, Method>();
  for (const method of forwardedMethods) {
    const { path } = method;
    const mapping =
      namespace && keyedMethods.test(path) ? new NamespaceMapping(method.desc, namespace, memoryLimitBytes) : undefined;
    const settled = cacheClearingMethods.test(path) ? () => cache.clear() : undefined;
    const upstream = /\/Lease(Grant|Revoke)$/.test(path) ? leaseUpstream : options;
    const slots = callSlots.poolOf(path);
    if (!isKvPath(path)) methods.set(path, new Forwarding(method, upstream, { mapping, settled, slots }));
    else
      methods.set(
        path,
        new CachedMethod(
          path,
          { cache, namespace },
          (settled) => new Forwarding(method, options, { mapping, settled, slots }),
        ),
      );
  }
  methods.set('/etcdserverpb.Watch/Watch', watch);
  methods.set('/etcdserverpb.Lease/LeaseKeepAlive', keepAlive);
  if (advertised !== '') {
    methods.set(upstreamMemberList.path, methods.get(memberList) as Method);
    methods.set(memberList, memberListMethod(advertised, registration));
  }
  if (isOrdered) methods.set(range, linearized(methods.get(range) as Method));
  const elementsMax = namespace === undefined ? txnElementsMax : operationsMax;
  for (const { path, desc } of forwardedMethods)
    methods.set(path, filtered(methods.get(path) as Method, new RequestFilter(desc, { elementsMax })));
  if (namespace !== undefined) methods.set(txn, new PacedMethod(methods.get(txn) as Method));
  return { methods, watch, sideChannels: [replayChannel, renewalChannel], keepAlive, cache, callSlots };
}

/** Limits a transaction under a namespace, because rewriting allocates several objects for each operation. */
const operationsMax = 50_000;

const range = '/etcdserverpb.KV/Range';
const txn = '/etcdserverpb.KV/Txn';
const memberList = '/etcdserverpb.Cluster/MemberList';

/** The methods whose messages contain keys. Auth methods are excluded, because users and roles are cluster-wide. */
const keyedMethods = /^\/(etcdserverpb\.KV\/(?!Compact)|etcdserverpb\.Lease\/LeaseTimeToLive|v3lockpb|v3electionpb)/;

/** Non-KV methods that change keys which their requests do not name. */
const cacheClearingMethods = /^\/(etcdserverpb\.Lease\/LeaseRevoke|v3lockpb|v3electionpb)/;

/** These methods block until another client acts, so shutdown does not wait for them. */
const longLivedMethods: ReadonlySet<string> = new Set(['Lock', 'Campaign', 'Observe']);

const forwardedMethods: readonly ForwardedMethod[] = [...singleRequestMethods]
  .filter(([path]) => !/^\/(grpc\.health|quorate)\./.test(path))
  .map(([path, desc]) => ({
    ...{ path, desc },
    kind: desc.methodKind === 'unary' ? 'unary' : 'serverStream',
    isLongLived: longLivedMethods.has(desc.name),
  }));

/** Passes only canonical requests on, because an older etcd behind the proxy may read other forms differently. */
function filtered(inner: Method, filter: RequestFilter): Method {
  return withMessage(inner, (call, bytes, start, end) => {
    const result = filter.apply(bytes, start, end);
    if (result === undefined) inner.message(call, bytes, start, end);
    else if (result instanceof Uint8Array) inner.message(call, result, 0, result.length);
    else call.fail(result.code, result.text);
  });
}

const withMessage = (inner: Method, message: Method['message']): Method => ({
  kind: inner.kind,
  isLongLived: inner.isLongLived === true,
  message,
  canceled: (call, byServer) => inner.canceled?.(call, byServer),
  drained: (call) => inner.drained?.(call),
});

const request = new QuickRangeRequest();

/**
 * `--experimental-serializable-ordering`: a read never returns older state than an earlier read, whichever member
 * serves it.
 *
 * The proxy guarantees this by making every read linearizable. (etcd's proxy compares revisions instead, and asks other
 * members until one is recent enough.)
 */
function linearized(inner: Method): Method {
  return withMessage(inner, (call, bytes, start, end) => {
    const isDecoded = request.decode(bytes, start, end) === decodeFailure.none;
    if (!isDecoded || !request.serializable) return inner.message(call, bytes, start, end);
    const linearizable = encode(RangeRequest, { ...decode(RangeRequest, bytes, start, end), serializable: false });
    inner.message(call, linearizable, 0, linearizable.length);
  });
}
