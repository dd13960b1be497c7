/**
 * The configuration that a node receives once, when it starts. Times are counted in ticks; the caller decides how long
 * a tick lasts.
 */
import { type MemberId, noMember } from '../base/ids.js';
import { noLimit } from './entry-size.js';
import { type RaftLogger, silent } from './logger.js';
import { isLocalTarget } from './message.js';
import type { Storage } from './storage.js';

/**
 * How a leader confirms that it still leads before it serves a linearizable read. `safe`: with a round of heartbeats.
 * `leaseBased`: by the clock. That costs nothing, but is wrong if clocks drift without bound.
 */
export type ReadOnlyOption = 'safe' | 'leaseBased';

export interface Config {
  readonly id: MemberId;
  /**
   * Ticks without a message from the leader after which a follower campaigns. Each timeout is drawn from
   * [electionTicks, 2 * electionTicks).
   */
  readonly electionTicks: number;
  readonly heartbeatTicks: number;
  readonly storage: Storage;
  /** Returns a random integer in [0, below). This is the only source of randomness. */
  readonly random: (below: number) => number;
  /** On a restart: the last index that the application has applied. Entries up to it are not handed out again. */
  readonly applied: number;
  /** Storage is driven by messages and their responses, so that writes overlap with other work; see `Ready`. */
  readonly asyncStorageWrites: boolean;
  /** Limit on the encoded bytes of an append message. 0: one entry per message. */
  readonly maxMessageBytes: number;
  /** Limit on the encoded bytes handed out to be applied and not yet acknowledged. 0: same as `maxMessageBytes`. */
  readonly maxApplyingBytes: number;
  /** Limit on the payload bytes of a leader's uncommitted entries; 0: no limit. Proposals beyond it are dropped. */
  readonly maxUncommittedBytes: number;
  /** Limit on the append messages in flight to one follower. */
  readonly maxInflightMessages: number;
  /** Limit on the payload bytes in flight to one follower; 0: no limit. */
  readonly maxInflightBytes: number;
  /**
   * Resend a pending probe at most once per heartbeat interval, instead of at every heartbeat response. Every ReadIndex
   * round causes a response, so a stalled follower sends thousands at once. A resent probe carries entries only if
   * their number has doubled, which avoids repeating them to a follower that cannot store them.
   */
  readonly paceProbes?: boolean;
  /** The heartbeats that confirm a read go only to voters, because the responses of learners do not count. */
  readonly readsSkipLearners?: boolean;
  /**
   * A leader steps down if it hears from no quorum for an election timeout. A follower that hears from its leader
   * ignores vote requests.
   */
  readonly checkQuorum: boolean;
  /** Check whether an election could be won before incrementing the term. Thesis 9.6. */
  readonly preVote: boolean;
  readonly readOnly: ReadOnlyOption;
  /** A follower drops proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding: boolean;
  /**
   * Accept every membership change into the log, valid or not. Safe only if the application above raft serializes them.
   */
  readonly disableConfChangeValidation: boolean;
  /** A leader that is removed or demoted becomes a follower at once. */
  readonly stepDownOnRemoval: boolean;
  readonly logger: RaftLogger;
}

/** Defaults for every option that has one. */
export const defaults = {
  electionTicks: 10,
  heartbeatTicks: 1,
  applied: 0,
  asyncStorageWrites: false,
  maxMessageBytes: noLimit,
  maxApplyingBytes: 0,
  maxUncommittedBytes: 0,
  maxInflightMessages: 512,
  maxInflightBytes: 0,
  checkQuorum: false,
  preVote: false,
  readOnly: 'safe',
  disableProposalForwarding: false,
  disableConfChangeValidation: false,
  stepDownOnRemoval: false,
  logger: silent,
} as const satisfies Partial<Config>;

/** Returns what is wrong with the configuration, if anything. */
export function configFault(config: Config): string | undefined {
  if (config.id === noMember) return 'cannot use none as id';
  if (isLocalTarget(config.id)) return 'cannot use local target as id';
  if (config.heartbeatTicks <= 0) return 'heartbeat tick must be greater than 0';
  if (config.electionTicks <= config.heartbeatTicks) return 'election tick must be greater than heartbeat tick';
  if (config.maxInflightMessages <= 0) return 'max inflight messages must be greater than 0';
  if (config.maxInflightBytes !== 0 && config.maxInflightBytes < config.maxMessageBytes) {
    return 'max inflight bytes must be >= max message size';
  }
  if (config.maxApplyingBytes === 0 && config.maxMessageBytes === 0) return 'max applying bytes must be greater than 0';
  if (config.readOnly === 'leaseBased' && !config.checkQuorum) {
    return 'CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased';
  }
  return undefined;
}
