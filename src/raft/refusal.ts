/** The errors that a node returns to its caller. Their texts are those of etcd's library. */
export const refusals = {
  /**
   * There is no leader, a leadership transfer is in progress, too much is uncommitted, or forwarding is disabled. The
   * caller may propose again later.
   */
  proposalDropped: 'raft proposal dropped',
  /** Another node sent a message that a node may send only to itself. */
  localMessage: 'raft: cannot step raft local message',
  /** A response came from a node that is not a member, or no longer one. */
  peerNotFound: 'raft: cannot step as peer not found',
} as const;

export type Refusal = keyof typeof refusals;
