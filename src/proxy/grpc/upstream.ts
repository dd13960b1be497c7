/** The channel to the cluster, and its message size limits. */
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import type { Call } from '../../wire/grpc/service.js';
import { requiresLeader, tokenOf } from './identity.js';

export interface Upstream {
  /** Must have the option `detectsHistoryReset`, or running watches learn nothing of a restore. */
  readonly channel: Channel;
  /** Longer requests are refused. */
  readonly sentBytesMax: number;
  /** Longer responses are refused. */
  readonly receivedBytesMax: number;
}

/** The options of a forwarded call. It has no timeout of its own, and is canceled when its client leaves. */
export const callOptionsOf = (call: Call): CallOptions => ({
  token: tokenOf(call),
  requireLeader: requiresLeader(call),
  timeoutMs: 0,
});
