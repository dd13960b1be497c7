/** The channel to the cluster, and its message size limits. */
import type { CallOptions } from '../../client/caller.js';
import type { Channel } from '../../client/channel/channel.js';
import type { Call } from '../../wire/grpc/service.js';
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
