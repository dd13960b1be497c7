/**
 * One comparison of this member's history with that of other members, through etcd's own `/members/hashkv`.
 *
 * Two hashes can be compared only if they cover the same revisions: since the same compaction, up to the same revision,
 * and with at least one key alive (see `KvHash`).
 *
 * Members that have made different numbers of revisions from the same entries differ too, even if the revisions that both
 * have are equal. Read indexes tell that from lag: the others confirm one before they hash, and this member afterwards.
 */
import { type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberHash } from '../../diagnosis/hash-verdict.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { askPeerHashes, type PeerHashAnswer } from '../peers/peer-hashes.js';
import type { MemberApi } from '../ports/member-api.js';
import { askEach, getRequest, type Peers } from '../ports/peers.js';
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
}

/** No CRC has these values. They stand for the hash of a member that has fewer revisions than this one, or more. */
const [fewer, more] = [-1, -2];
/** The one request on etcd's peer port that waits for a read index. */
const catchUp = getRequest('/downgrade/enabled', 10_000);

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
  const others = members
    .list()
    .filter(({ id, isLearner }) => id !== memberId && (asksLearners || !isLearner))
    .filter(({ id }) => peers.activeSinceMs(id) !== undefined);
  // A member that cannot answer is common here, and not worth a warning.
  const quietly = { log: silentLogger, requestTimeoutMs: askTimeoutMs };
  const asks = { memberId, clusterId, members: { list: () => others }, peers, ...quietly };
  const finish = (found: ReadonlyMap<MemberId, number | undefined>) => {
    const hashOf = (id: MemberId) => (id === memberId ? own.hash : found.get(id));
    done({
      revision: own.revision,
      hashes: members.list().map(({ id, isLearner }) => ({ id, isLearner, hash: hashOf(id) })),
    });
  };
  askEach<MemberId, boolean>(
    others.map(({ id }) => id),
    (id, answered) => peers.ask(id, catchUp, (answer) => answered(answer?.status === 200)),
    (caughtUp) =>
      askPeerHashes(asks, asked, (answers) =>
        findAhead(member, answers, (ahead) => finish(hashesOf(own, answers, { caughtUp, ahead }))),
      ),
  );
}

/** After a read index, this member has applied every entry that the others had applied when they answered. */
function findAhead(
  member: HashRoundParts['member'],
  answers: readonly PeerHashAnswer[],
  done: (ahead: readonly MemberId[]) => void,
): void {
  const ahead = () =>
    answers.filter((answer) => answer.kind === 'hash' && answer.hash.current > member.revision).map(({ id }) => id);
  if (ahead().length === 0 || member.leader === noMember) done([]);
  else member.readIndex({ confirmed: () => done(ahead()), failed: () => done([]) });
}

function hashesOf(
  own: KvHash,
  answers: readonly PeerHashAnswer[],
  { caughtUp, ahead }: { readonly caughtUp: ReadonlyMap<MemberId, boolean>; readonly ahead: readonly MemberId[] },
): Map<MemberId, number | undefined> {
  const hashOf = (answer: PeerHashAnswer) => {
    const isShort = answer.kind === 'hash' ? answer.hash.current < own.revision : answer.kind === 'futureRevision';
    if (isShort) return caughtUp.get(answer.id) === true ? fewer : undefined;
    const hash = comparable(own, answer);
    if (hash !== undefined && hash !== own.hash) return hash;
    if (ahead.includes(answer.id)) return more;
    // One that lags may be about to make those further revisions too.
    return ahead.length > 0 && caughtUp.get(answer.id) !== true ? undefined : hash;
  };
  return new Map(answers.map((answer) => [answer.id, hashOf(answer)]));
}

function comparable(own: KvHash, answer: PeerHashAnswer): number | undefined {
  if (answer.kind !== 'hash') return undefined;
  const { hash, compactRevision, revision } = answer.hash;
  return revision === own.revision && compactRevision === own.compactRevision ? hash : undefined;
}
