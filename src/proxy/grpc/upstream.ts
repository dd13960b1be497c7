/** The channel to the cluster, and its message size limits. */

import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import type { Call } from '../../wire/grpc/service.js';
import { Lane } from '../../wire/transit/lane.js';
import { requiresLeader, tokenOf } from './identity.js';

export interface Upstream {
  /** The channel must have `detectsHistoryReset` set, so that running watches detect a restore. */
  readonly channel: Channel;
  /** The maximum request size. */
  readonly sentBytesMax: number;
  /** The maximum response size. */
  readonly receivedBytesMax: number;
}

/** The options of a forwarded call. It has no timeout of its own, and is canceled when its client leaves. */
export const callOptionsOf = (call: Call): CallOptions => ({
  token: tokenOf(call),
  requireLeader: requiresLeader(call),
  timeoutMs: 0,
});

/**
 * Flow-control limits of the main connection. Each token has its own watch stream, so one large event arrives once for
 * each token. Events that exceed the window arrive one at a time. The windows shrink as calls pile up, because each
 * call's client may stop reading.
 */
export const upstreamLimits = {
  streamWindowBytes: 256 << 10,
  newLoanLane: () => new Lane(8 << 20),
  windowsBytesMax: 16 << 20,
};
/** Raises the stream window to 1 MiB for a large forwarded response, which streams in parts without a loan. */
export const extraWindowBytes = 768 << 10;
