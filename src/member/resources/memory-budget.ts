/**
 * How a member divides its memory limit among the things that clients can make grow. The buffers for requests in flight
 * follow `MemberOptions.bufferScale`.
 */
const mib = 2 ** 20;
/** Node, the code and the smallest buffers. */
const baseBytes = 96 * mib;

export interface MemoryBudget {
  readonly limitBytes: number;
  /** The replicated state, as `state-size.ts` counts it. */
  readonly stateBytes: number;
  /** A member with a larger key index could not run at all. */
  readonly indexBytes: number;
  /** The permissions of one role, or the roles of one user. Each change copies them several times. */
  readonly grantedBytes: number;
  /** All watchers. What exceeds `ownWatcherBytes` is borrowed from `stateBytes`. */
  readonly watcherBytes: number;
  readonly ownWatcherBytes: number;
  /** All sorted and filtered ranges in progress. */
  readonly selectionBytes: number;
  /** One response that has to be built whole, such as the events of one revision. */
  readonly responseBytes: number;
  /** The part of a write's response that is built at once. Further values are read as it is sent. */
  readonly heldResponseBytes: number;
  /** Values that wait for a commit. */
  readonly unwrittenBytes: number;
  /** Applied entries that a start loads for followers. */
  readonly appliedLogBytes: number;
  /** Entries that etcd may leave for the first start to apply. */
  readonly unappliedLogBytes: number;
}

export function memoryBudgetOf(limitBytes = Number.POSITIVE_INFINITY): MemoryBudget {
  return {
    limitBytes,
    stateBytes: Math.floor(Math.max(0.75 * limitBytes - baseBytes, limitBytes / 4)),
    indexBytes: Math.max(limitBytes - baseBytes, limitBytes / 2),
    grantedBytes: limitBytes / 64,
    watcherBytes: limitBytes / 4,
    ownWatcherBytes: limitBytes / 16,
    selectionBytes: limitBytes / 4,
    responseBytes: limitBytes / 8,
    heldResponseBytes: limitBytes / 4096,
    unwrittenBytes: limitBytes / 16,
    appliedLogBytes: Math.min(limitBytes / 64, 32 * mib),
    unappliedLogBytes: limitBytes / 8,
  };
}
