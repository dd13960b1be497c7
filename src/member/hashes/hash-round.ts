/**
 * One comparison of this member's history with that of other members, through etcd's own `/members/hashkv`.
 *
 * Two hashes can be compared only if they cover the same revisions: since the same compaction, up to the same revision,
 * and with at least one key alive (see `KvHash`).
 */
import { type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberHash } from '../../diagnosis/hash-verdict.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { askPeerHashes, type PeerHashAnswer } from '../peers/peer-hashes.js';
import type { MemberApi } from '../ports/member-api.js';
import type { Peers } from '../ports/peers.js';
import type { KvHashing } from './kv-hashing.js';

/** Hashing 8 GiB on a slow disk takes minutes. */
const askTimeoutMs = 5 * 60_000;

export interface HashRoundParts {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'revision' | 'readIndex'>;
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'ask' | 'activeSinceMs'>;
  readonly hashing: KvHashing;
}

export interface HashRound {
  readonly revision: number;
  /** Of all members. */
  readonly hashes: readonly MemberHash[];
  /** Whether some member had not reached the revision. */
  readonly wasEarly: boolean;
}

/** No CRC has this value. It stands for the hash of a member that lacks revisions which the others have. */
const incomplete = -1;

export interface HashQuestion {
  /** A hash that this member has. */
  readonly own: KvHash;
  /** The revision to ask for; 0 is each member's newest one. */
  readonly asked: number;
  /** By default, only voters are asked. */
  readonly asksLearners?: boolean;
}

export function compareHash(parts: HashRoundParts, question: HashQuestion, done: (round: HashRound) => void): void {
  const { own, asked, asksLearners = false } = question;
  const { member, members, peers } = parts;
  const { memberId, clusterId } = member;
  const connected = {
    list: () =>
      members
        .list()
        .filter(({ id, isLearner }) => (asksLearners || !isLearner) && peers.activeSinceMs(id) !== undefined),
  };
  // A member that cannot answer is common here, and not worth a warning.
  const asks = { memberId, clusterId, members: connected, peers, log: silentLogger, requestTimeoutMs: askTimeoutMs };
  askPeerHashes(asks, asked, (answers) => {
    const finish = (ownHash: number | undefined) => {
      const found = new Map(answers.map((answer) => [answer.id, comparable(own, answer)]));
      found.set(memberId, ownHash);
      const hashes = members.list().map(({ id, isLearner }) => ({ id, isLearner, hash: found.get(id) }));
      done({ revision: own.revision, hashes, wasEarly: answers.some(({ kind }) => kind === 'futureRevision') });
    };
    if (aheadOf(member.revision, answers).length === 0 || member.leader === noMember) return finish(own.hash);
    // After a read index, this member has applied every entry that the others had applied when they answered.
    member.readIndex({
      confirmed() {
        const voters = members.list().filter(({ isLearner }) => !isLearner);
        const ahead = aheadOf(member.revision, answers);
        finish(2 * voters.filter(({ id }) => ahead.includes(id)).length > voters.length ? incomplete : own.hash);
      },
      failed: () => finish(own.hash),
    });
  });
}

const aheadOf = (revision: number, answers: readonly PeerHashAnswer[]): MemberId[] =>
  answers.filter((answer) => answer.kind === 'hash' && answer.hash.current > revision).map(({ id }) => id);

function comparable(own: KvHash, answer: PeerHashAnswer): number | undefined {
  if (answer.kind !== 'hash') return undefined;
  const { hash, compactRevision, revision } = answer.hash;
  return revision === own.revision && compactRevision === own.compactRevision ? hash : undefined;
}
