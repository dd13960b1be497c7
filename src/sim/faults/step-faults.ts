/** Planted bugs that a client notices only if a second fault coincides. They test the step and state checkers. */
import { noMember } from '../../base/ids.js';
import { newMessage } from '../../raft/index.js';
import { type MessageType, messageType } from '../../wire/raftpb/types.js';
import type { SimHost } from '../machine/host.js';
import { type ProfileFault, pin } from './past-faults.js';

const stateHas = (what: string) => new RegExp(`^state of member \\w+ [^:]*: ${what}`);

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

  /** A follower treats entries as stored once it has begun to write them. */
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

  /** A heartbeat carries the leader's commit index, whatever the follower's log has there. */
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

  /** A read goes on once the leader has confirmed it, whatever this member has applied. */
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
        if (deadlines.leading) leaseTasks.expiry.tick(nowMs);
      };
    },
  },

  /** A lease whose revocation is on its way is renewed. */
  expiredLeaseRenewed: {
    profile: 'churn',
    violations: [/has expired and is renewed/],
    plant({ assembled: { deadlines } }) {
      deadlines.isDue = () => false;
    },
  },

  /** A renewal leaves the lease's checkpoint, with which the next leader would begin. */
  checkpointOutlivesRenewal: {
    profile: 'unstableLeaders',
    violations: [/is renewed, and keeps the checkpoint/],
    plant({ assembled: { leaseTasks } }) {
      leaseTasks.clearCheckpoint = (_id, waiter) => waiter.confirmed();
    },
  },

  /** Checkpoints of leases stay in memory. */
  checkpointNotStored: {
    profile: 'churn',
    violations: [stateHas('lease \\d+ has \\d+ s and a checkpoint')],
    plant({ assembled: { leases } }) {
      const { checkpoint } = leases;
      leases.checkpoint = (id, remainingSeconds) => checkpoint.call(leases, id, remainingSeconds, false);
    },
  },

  /** The keys of an installed snapshot are not attached to their leases. */
  keysNotAttached: {
    profile: 'slowInstalls',
    violations: [stateHas('the keys of leases')],
    plant({ assembled: { leases, mode } }) {
      const { attach } = leases;
      leases.attach = (id, key) => mode.current === 'restoring' || attach.call(leases, id, key);
    },
  },

  /** A compaction leaves the key index as it is. */
  indexNotCompacted: {
    profile: 'churn',
    violations: [stateHas('the key index has .* which is compacted')],
    plant({ assembled: { store } }) {
      store.index.compact = () => undefined;
    },
  },

  /** The alarms from before a snapshot stay. */
  alarmsNotInstalled: {
    profile: 'slowInstalls',
    violations: [stateHas('the alarms')],
    plant({ assembled: { alarms } }) {
      alarms.restore = () => {};
    },
  },

  /** The members from before a snapshot stay. */
  membersNotCleared: {
    profile: 'slowApplying',
    violations: [stateHas('the membership')],
    plant({ assembled: { members } }) {
      members.clear = () => {};
    },
  },

  /** What a user may do is cached for good. */
  permissionsStayCached: {
    profile: 'authentication',
    violations: [stateHas('\\w+ may')],
    plant({ assembled: { auth } }) {
      const { checkAccess: permits } = auth;
      const permitted = new Set<string>();
      auth.checkAccess = (name, authRevision, access, key, rangeEnd) => {
        const error = permits.call(auth, name, authRevision, access, key, rangeEnd);
        const cacheKey = `${name} ${access} ${key}`;
        if (error === undefined && auth.isEnabled) permitted.add(cacheKey);
        return error === 'permissionDenied' && permitted.has(cacheKey) ? undefined : error;
      };
    },
  },

  /** A signed token outlives its password. */
  oldLoginsAccepted: {
    profile: 'authentication',
    violations: [stateHas('the logins of')],
    plant: ({ assembled: { auth } }) => pin(auth, 'isLoginValid', () => true),
  },

  /** A member keeps the tokens of a user who has a new password. */
  tokensNotRevoked: {
    profile: 'authentication',
    violations: [/^a member keeps a token/],
    plant: ({ assembled: { tokens } }) => pin(tokens, 'revoke', () => {}),
  },
} satisfies Record<string, ProfileFault>;
