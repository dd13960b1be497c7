/**
 * How a member or a proxy divides its memory, so that under load it rejects requests before the kernel kills it.
 *
 * Everything that clients can grow gets a share of the memory limit, and is resized when the limit changes. Buffers and
 * caches have a fixed size, which `sizesFor` reduces once, at startup, if memory is short.
 *
 * The shares add up to more than the limit, because a flood uses what the data leaves free. `memory-plan.test.ts` lists
 * which of them may be full together.
 */

const mib = 2 ** 20;
/** The fixed overhead: Node, the code and the smallest buffers. */
export const baseBytes = 96 * mib;
/** The lowest recommended memory limit. Node itself uses about half of it. */
export const recommendedBytesMin = 256 * mib;
/** Buffers reach their full size at this memory limit. They total over 1 GiB, and requests are also copied. */
export const fullBuffersBytes = 4096 * mib;
/** Caches reach their full size at this limit. A leader keeps up to 16 times its log cache for a lagging follower. */
const fullCachesBytes = 2048 * mib;
/** The full size of the smallest buffer that must hold an entire request. */
const smallestBufferBytes = 64 * mib;

export const cacheSizesMax = { logBytes: 16 * mib, valueBytes: 32 * mib };

export type MemoryPlan = Readonly<ReturnType<typeof memoryPlanOf>>;

/** Computes the memory budgets from the two `MemberOptions` of the same names. */
export function memoryPlanOf({ memoryLimitBytes: limitBytes = Number.POSITIVE_INFINITY, bufferScale = 1 } = {}) {
  const buffer = (fullBytes: number) => Math.floor(fullBytes * bufferScale);
  const writeBytes = 128 * mib;
  return {
    limitBytes,
    bufferScale,

    /** Limits the replicated state, as measured by `state-size.ts`. */
    stateBytes: Math.floor(Math.max(0.75 * limitBytes - baseBytes, limitBytes / 4)),
    /** Hard limit for the key index. With a larger index, the member could not run at all. */
    indexBytes: Math.max(limitBytes - baseBytes, limitBytes / 2),
    /** Limits one role's permissions, or one user's roles, because each change copies them several times. */
    permissionBytesMax: limitBytes / 64,
    /** Limits all watchers together. Usage above `reservedWatcherBytes` counts against `stateBytes`. */
    watcherBytesMax: limitBytes / 4,
    reservedWatcherBytes: limitBytes / 16,
    /** Memory reserved for connections. They can borrow more: see `connectionBytesOf`. */
    reservedConnectionBytes: limitBytes / 8,
    /** Limits all sorted and filtered ranges in flight. */
    sortedRangeBytesMax: limitBytes / 4,
    /** Limits a response that cannot be streamed, such as the events of one revision. */
    responseBytes: limitBytes / 8,
    /** Limits how much of a write's response is buffered. The remaining values are read while it is sent. */
    bufferedBytesMax: limitBytes / 4096,
    /** Limits applied values that are not yet committed to disk. */
    unwrittenBytes: limitBytes / 16,
    /** Limits the applied entries that are loaded at startup to serve followers. */
    appliedLogBytes: Math.min(limitBytes / 64, 32 * mib),
    /** Limits the unapplied entries in an etcd directory, which the first start must apply. */
    unappliedLogBytes: limitBytes / 8,
    /** Limits the number of child prefixes whose usage is tracked for `--quotas-file`. */
    quotaChildrenMax: Math.ceil(Math.min(limitBytes / 16_384, 50_000)),

    /** This member's pending writes. */
    writeBytes: buffer(writeBytes),
    /** Entries in flight to one follower. More would only wait in buffers, because the link is saturated long before. */
    appendBytes: buffer(64 * mib),
    /**
     * A leader's uncommitted entries. The limit covers all the writes that five members admit, because raft drops
     * forwarded proposals beyond it, and their clients would time out.
     */
    uncommittedBytes: buffer(5 * writeBytes),
    /** Requests that wait for their handler. Even a small member absorbs a burst of thousands of calls. */
    waitingBytes: Math.max(buffer(writeBytes), 16 * mib),
    /** Each thread uses about 10 MB. */
    passwordThreads: 16 * bufferScale,
  };
}

/** The plan of a member that has no memory limit. */
export const unlimitedPlan: MemoryPlan = memoryPlanOf();

/**
 * Returns the memory limit for connections, given that state and watchers use `usedBytes`. Connections may borrow most
 * of the unused state budget, and are closed when it is needed again.
 */
export const connectionBytesOf = ({ reservedConnectionBytes, stateBytes }: MemoryPlan, usedBytes = 0): number =>
  reservedConnectionBytes + Math.max(0, 0.75 * stateBytes - usedBytes);

/** The budget for bytes in transit. Each byte of a request is copied several times, so the lanes are a small part. */
export function transitPlanOf(limitBytes: number) {
  const unitBytes = Math.min(limitBytes, fullBuffersBytes) / 32;
  return {
    // Together these two stay below `writeBytes`, so that large writes wait instead of failing.
    mediumRequestBytes: unitBytes / 4,
    largeRequestBytes: (unitBytes * 5) / 8,
    mediumResponseBytes: unitBytes / 2,
    largeResponseBytes: unitBytes,
    eventBytes: unitBytes,
    slowEventBytes: unitBytes / 2,
    /** Larger lanes would serve nobody faster. But slow clients need only memory, so their space beside them grows on. */
    asideScale: Math.max(1, limitBytes / fullBuffersBytes),
    /** Whatever cannot wait for a lane: open calls, small messages, and the buffers of connections. */
    poolBytes: Math.min(limitBytes, 2 * fullBuffersBytes) / 8,
  };
}

/**
 * How many times the size of their lane slow clients may hold beside it. A request that is still arriving has none of
 * the copies that its lane is sized for.
 */
export const asideLanes = { requests: 6, responses: 2 };

/** The parts of the limit for the kernel's buffers of client sockets: for each direction, and for both as measured. */
export const socketShares = { unsent: 1 / 32, received: 1 / 4, total: 1 / 4 };

/** What the gRPC proxy has in place of a member's shares. Its connections and its bytes in transit are like a member's. */
export const proxyPlanOf = (limitBytes: number) => ({
  /** The cache of recent events, and the responses that are held for watchers. */
  eventBytes: Math.min(limitBytes / 8, 128 * mib),
  reservedWatcherBytes: limitBytes / 16,
  watcherBytesMax: limitBytes / 4,
  /** Watchers get more than is reserved for them only while they and the connections stay below this. */
  clientBytesMax: limitBytes / 2,
  /** Limits a response that is rewritten for a namespace. */
  responseBytes: Math.floor(limitBytes / 8),
});

/** The options that fit buffers and caches into `limitBytes`. */
export function sizesFor(limitBytes: number, maxRequestBytes: number) {
  const bytes = Math.max(limitBytes, recommendedBytesMin);
  const cache = (fullBytes: number) => Math.floor(fullBytes * Math.min(1, bytes / fullCachesBytes));
  return {
    bufferScale: Math.min(1, Math.max(bytes / fullBuffersBytes, (2 * maxRequestBytes) / smallestBufferBytes)),
    logBytesMax: cache(cacheSizesMax.logBytes),
    valueCacheBytes: cache(cacheSizesMax.valueBytes),
  };
}
