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
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberHash } from '../../diagnosis/hash-verdict.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { askPeerHashes, type PeerHashAnswer, type PeerHashParts } from '../peers/peer-hashes.js';
import { backgroundContext, type MemberApi } from '../ports/member-api.js';
import { askEach, getRequest, type Peers } from '../ports/peers.js';
import type { KvHashing } from './kv-hashing.js';

/** Hashing 8 GiB on a slow disk takes minutes. */
const askTimeoutMs = 5 * 60_000;

export interface HashRoundParts {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'revision' | 'readIndex'> & {
    readonly applied: number;
  };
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

type Hashes = ReadonlyMap<MemberId, number | undefined>;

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
  const { memberId } = member;
  const others = members
    .list()
    .filter(({ id, isLearner }) => id !== memberId && (asksLearners || !isLearner))
    .filter(({ id }) => peers.activeSinceMs(id) !== undefined);
  const asks = asksOf(parts, others);
  const finish = (found: Hashes) => {
    const hashOf = (id: MemberId) => (id === memberId ? own.hash : found.get(id));
    done({
      revision: own.revision,
      hashes: members.list().map(({ id, isLearner }) => ({ id, isLearner, hash: hashOf(id) })),
    });
  };
  const { revision } = member;
  askEach<MemberId, boolean>(
    others.map(({ id }) => id),
    (id, answered) => peers.ask(id, catchUp, (answer) => answered(answer?.status === 200)),
    (caughtUp) =>
      askPeerHashes(asks, asked, (answers) =>
        findAhead(member, answers, (ahead) =>
          tellApart({ ...asks, member }, hashesOf(own, answers, { revision, caughtUp, ahead }), finish),
        ),
      ),
  );
}

/**
 * Members that all have fewer revisions, or more, may differ from each other too. So each hashes its newest revision.
 * If an entry is applied meanwhile, different hashes prove nothing, and count as no answer.
 */
function tellApart(
  parts: PeerHashParts & Pick<HashRoundParts, 'member'>,
  hashes: Hashes,
  done: (hashes: Hashes) => void,
): void {
  const { member } = parts;
  const marked = parts.members.list().filter(({ id }) => (hashes.get(id) ?? 0) < 0);
  if (marked.length < 2) return done(hashes);
  const { applied } = member;
  askPeerHashes({ ...parts, members: { list: () => marked } }, 0, (answers) => {
    const told = new Map(
      answers.map((each) => [each.id, each.kind === 'hash' ? more - 1 - each.hash.hash : undefined]),
    );
    const finish = (isStill: boolean) => {
      const counts = isStill || new Set(told.values()).size === 1;
      done(new Map([...hashes, ...marked.map(({ id }) => [id, counts ? told.get(id) : undefined] as const)]));
    };
    member.readIndex({
      context: backgroundContext,
      confirmed: () => finish(member.applied === applied),
      failed: () => finish(false),
    });
  });
}

/** Calls `done` with whether a voter has a revision that this member has not made from the same entries. It costs an idle cluster no hashing. */
export function probeAhead(parts: HashRoundParts, ids: readonly MemberId[], done: (isAhead: boolean) => void): void {
  const { member, members } = parts;
  const asked = members.list().filter(({ id }) => ids.includes(id));
  askPeerHashes(asksOf(parts, asked), member.revision + 1, (answers) =>
    findAhead(member, answers, (ahead) => done(ahead.length > 0)),
  );
}

/** A member that cannot answer is common here, and not worth a warning. */
function asksOf({ member, peers }: HashRoundParts, asked: readonly Member[]): PeerHashParts {
  const { memberId, clusterId } = member;
  const members = { list: () => asked };
  return { memberId, clusterId, members, peers, log: silentLogger, requestTimeoutMs: askTimeoutMs };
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
  else member.readIndex({ context: backgroundContext, confirmed: () => done(ahead()), failed: () => done([]) });
}

interface Counts {
  /** This member's revision before the others caught up. */
  readonly revision: number;
  readonly caughtUp: ReadonlyMap<MemberId, boolean>;
  readonly ahead: readonly MemberId[];
}

function hashesOf(own: KvHash, answers: readonly PeerHashAnswer[], { revision, caughtUp, ahead }: Counts): Hashes {
  const hashOf = (answer: PeerHashAnswer) => {
    const hash = comparable(own, answer);
    if (hash !== undefined && hash !== own.hash) return hash;
    const isShort = answer.kind === 'hash' ? answer.hash.current < revision : answer.kind === 'futureRevision';
    if (isShort && caughtUp.get(answer.id) === true) return fewer;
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
