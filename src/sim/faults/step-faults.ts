/** Planted bugs that a client notices only if a second fault coincides. They test the step and state checkers. */
import { noMember } from '../../base/ids.js';
import { newMessage } from '../../raft/index.js';
import { type MessageType, messageType } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import { type ProfileFault, pin } from './past-faults.js';

const stateViolation = (what: string) => new RegExp(`^state of member \\w+ [^:]*: ${what}`);

/** Sends messages of one type without waiting for the write that they depend on. */
const sendsEarly =
  (type: MessageType) =>
  ({ assembled: { member, loop } }: SimHost) => {
    const { logWriter, peerMessages } = loop;
    const { write } = logWriter;
    logWriter.write = (message) => {
      write.call(logWriter, message);
      for (const response of message.responses)
        if (response.type === type && response.to !== member.memberId) peerMessages.add({ ...response });
    };
  };

export const stepFaults = {
  /** A candidate asks for votes before its term is durable. */
  campaignBeforeDurable: {
    profile: 'unstableLeaders',
    violations: [/uses its vote of term \d+ before that is durable/],
    plant: sendsEarly(messageType.vote),
  },

  /** A member votes before its vote is durable. */
  voteBeforeDurable: {
    profile: 'unstableLeaders',
    violations: [/uses its vote of term \d+ before that is durable/],
    plant: sendsEarly(messageType.voteResp),
  },

  /** A member votes without comparing the logs. */
  voteForShorterLog: {
    profile: 'unstableLeaders',
    violations: [/for a candidate whose log is behind its own/],
    plant({ assembled: { node } }) {
      node.raft.log.isUpToDate = () => true;
    },
  },

  /** A candidate counts a pre-vote as a vote. */
  preVoteCounted: {
    profile: 'unstableLeaders',
    violations: [/leads term \d+ without the votes of a quorum/],
    plant({ assembled: { node } }) {
      const { step } = node;
      node.step = (message) => {
        const result = step.call(node, message);
        const { from, to, term, type, reject } = message;
        if (type === messageType.preVoteResp && !reject && node.raft.role === 'candidate')
          step.call(node, { ...newMessage(messageType.voteResp, to), from, term });
        return result;
      };
    },
  },

  /** A follower acknowledges entries as soon as their write starts. */
  ackBeforeDurable: {
    profile: 'slowCommits',
    violations: [/acknowledges entry \d+ in term \d+ before that is durable/],
    plant(host) {
      const { member, storage, loop } = host.assembled;
      sendsEarly(messageType.appResp)(host);
      const { logWriter } = loop;
      const { write } = logWriter;
      logWriter.write = (message) => {
        if (!member.isLeader && member.leader !== noMember) storage.append(message.entries);
        write.call(logWriter, message);
      };
    },
  },

  /** A leader counts itself for the quorum once it has begun to write its entries. */
  leaderCountsItselfEarly: {
    profile: 'unstableLeaders',
    violations: [/commits entry \d+ before a quorum has acknowledged it/],
    plant({ assembled: { member, storage, loop, node } }) {
      const { logWriter } = loop;
      const { write } = logWriter;
      logWriter.write = (message) => {
        write.call(logWriter, message);
        const own = message.responses.find(({ type, to }) => type === messageType.appResp && to === member.memberId);
        if (own === undefined || message.entries[0]?.index !== storage.lastIndex() + 1) return;
        storage.append(message.entries);
        node.step(own);
      };
    },
  },

  /** A heartbeat carries the leader's commit index, without capping it at the follower's match index. */
  heartbeatCommitsTooMuch: {
    profile: 'unstableLeaders',
    violations: [/tells a follower to commit entry/],
    plant({ assembled: { member, loop } }) {
      const { peerMessages } = loop;
      const { add } = peerMessages;
      peerMessages.add = (message) =>
        add.call(
          peerMessages,
          message.type === messageType.heartbeat ? { ...message, commit: member.committed } : message,
        );
    },
  },

  /** A new leader commits the entries of earlier terms before one of its own. Thesis 3.6.2. */
  earlierTermCommitted: {
    profile: 'unstableLeaders',
    violations: [/commits entry \d+ of an earlier term/],
    plant({ assembled: { node } }) {
      const { log } = node.raft;
      const { maybeCommit } = log;
      log.maybeCommit = (index, term) => {
        const isFirstOfTerm = index > log.committed + 1 && log.term(index - 1) !== term;
        return isFirstOfTerm
          ? maybeCommit.call(log, index - 1, Number(log.term(index - 1)))
          : maybeCommit.call(log, index, term);
      };
    },
  },

  /** Any response to a heartbeat confirms all reads that wait, also those that arrived after that heartbeat. */
  oldHeartbeatConfirms: {
    profile: 'slowCommits',
    violations: [/confirms a read in term \d+ without a quorum/],
    plant({ assembled: { node } }) {
      const { readOnly } = node.raft;
      const { acknowledge } = readOnly;
      readOnly.acknowledge = (from) => acknowledge.call(readOnly, from, readOnly.heartbeatContext());
    },
  },

  /** A linearizable read does not wait for the applied index to reach the read index. */
  readBeforeApplied: {
    profile: 'slowApplying',
    violations: [/confirms a read at \d+, before \d+/],
    plant({ assembled: { member } }) {
      const { readIndex } = member;
      member.readIndex = (waiter) => {
        let isDone = false;
        const confirmed = () => {
          if (!isDone) waiter.confirmed();
          isDone = true;
        };
        readIndex.call(member, {
          context: waiter.context,
          leaderConfirmed: confirmed,
          confirmed,
          failed: (error) => isDone || waiter.failed(error),
        });
      };
    },
  },

  /** A leader renews leases without confirming that it still leads. */
  renewalWithoutQuorum: {
    profile: 'unstableLeaders',
    violations: [/is renewed by a leader that may have been deposed/],
    plant({ assembled: { leaseTasks } }) {
      const { leadership } = leaseTasks;
      const { tick } = leaseTasks;
      let isTicking = false;
      leaseTasks.tick = (nowMs) => {
        isTicking = true;
        tick.call(leaseTasks, nowMs);
        isTicking = false;
      };
      const get = () => !isTicking || Reflect.get(Object.getPrototypeOf(leadership), 'isConfirmed', leadership);
      Object.defineProperty(leadership, 'isConfirmed', { get });
    },
  },

  /** A leader expires leases without confirming that it still leads. */
  expiryWithoutQuorum: {
    profile: 'unstableLeaders',
    violations: [/is expired by a leader that has had no quorum/],
    plant({ assembled: { leaseTasks, deadlines } }) {
      leaseTasks.tick = (nowMs) => {
        leaseTasks.leadership.tick();
        if (deadlines.isLeader) leaseTasks.expiry.tick(nowMs);
      };
    },
  },

  /** A lease whose revocation is in flight is renewed. */
  expiredLeaseRenewed: {
    profile: 'churn',
    violations: [/has expired and is renewed/],
    plant({ assembled: { deadlines, member } }) {
      const [{ isExpired }, { findOutdated }] = [deadlines, member];
      const never = () => false;
      deadlines.isExpired = never;
      // The check of revocations must still see the expiry, or no lease would ever end.
      member.findOutdated = (queued) => {
        deadlines.isExpired = isExpired;
        const outdated = findOutdated(queued);
        deadlines.isExpired = never;
        return outdated;
      };
    },
  },

  /** A renewal does not clear the lease's checkpoint, so the next leader would use a stale TTL. */
  checkpointOutlivesRenewal: {
    profile: 'unstableLeaders',
    violations: [/is renewed, and keeps the checkpoint/],
    plant({ assembled: { leaseTasks } }) {
      leaseTasks.clearCheckpoint = (_id, waiter) => waiter.confirmed();
    },
  },

  /** Lease checkpoints are not persisted. */
  checkpointNotStored: {
    profile: 'churn',
    violations: [stateViolation('lease \\d+ has \\d+ s and a checkpoint')],
    plant({ assembled: { leases } }) {
      const { checkpoint } = leases;
      leases.checkpoint = (id, remainingSeconds) => checkpoint.call(leases, id, remainingSeconds, false);
    },
  },

  /** The keys of an installed snapshot are not attached to their leases. */
  keysNotAttached: {
    profile: 'slowInstalls',
    violations: [stateViolation('the keys of leases')],
    plant({ assembled: { leases, mode } }) {
      const { attach } = leases;
      leases.attach = (id, key) => mode.current === 'restoring' || attach.call(leases, id, key);
    },
  },

  /** A compaction leaves the key index as it is. */
  indexNotCompacted: {
    profile: 'churn',
    violations: [stateViolation('the key index has .* which is compacted')],
    plant({ assembled: { store } }) {
      store.index.compact = () => undefined;
    },
  },

  /** Installing a snapshot keeps the old alarms. */
  alarmsNotInstalled: {
    profile: 'slowInstalls',
    violations: [stateViolation('the alarms')],
    plant({ assembled: { alarms } }) {
      alarms.restore = () => {};
    },
  },

  /** Installing a snapshot keeps the old members. */
  membersNotCleared: {
    profile: 'slowApplying',
    violations: [stateViolation('the membership')],
    plant({ assembled: { members } }) {
      members.clear = () => {};
    },
  },

  /** The permission cache is never invalidated. */
  permissionsStayCached: {
    profile: 'authentication',
    violations: [stateViolation('\\w+ may')],
    plant({ assembled: { auth } }) {
      const { checkAccess } = auth;
      const permitted = new Set<string>();
      auth.checkAccess = (name, authRevision, access, key, rangeEnd) => {
        const error = checkAccess.call(auth, name, authRevision, access, key, rangeEnd);
        const cacheKey = `${name} ${access} ${key}`;
        if (error === undefined && auth.isEnabled) permitted.add(cacheKey);
        return error === 'permissionDenied' && permitted.has(cacheKey) ? undefined : error;
      };
    },
  },

  /** A signed token stays valid after a password change. */
  oldLoginsAccepted: {
    profile: 'authentication',
    violations: [stateViolation('the logins of')],
    plant: ({ assembled: { auth } }) => pin(auth, 'isLoginValid', () => true),
  },

  /** A member keeps the tokens of a user who has a new password. */
  tokensNotRevoked: {
    profile: 'authentication',
    violations: [/^a member keeps a token/],
    plant: ({ assembled: { tokens } }) => pin(tokens, 'revoke', () => {}),
  },
} satisfies Record<string, ProfileFault>;
