/**
 * The three corruption checks that etcd's flags enable. Each runs rounds of `hash-round.ts`, and reports them with the
 * log lines and alarms of etcd's `corrupt.go`, because operators have alerts for those.
 *
 *     InitialCorruptCheck     a restarted member compares itself with the others, and does not serve if it differs
 *     --corrupt-check-time    the leader compares its newest history with the others'
 *     CompactHashCheck        the leader compares the hashes that finished compactions have recorded
 *
 * As in etcd, and unlike in `hash-check.ts`, the first mismatch counts, and it starts no repair. Unlike in etcd, only
 * voters are asked, because the alarm for a learner would stop the whole cluster.
 */

import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Fields, Logger } from '../../base/logger.js';
import { quorumOf } from '../../cluster/readiness.js';
import type { MembershipStore } from '../../cluster/store.js';
import { compareHashes } from '../../diagnosis/hash-comparison.js';
import { raiseCorrupt } from '../../member/ports/internal-requests.js';
import { backgroundContext, type MemberApi } from '../../member/ports/member-api.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { errors } from '../../wire/errors.js';
import { areComparable, type ComparedPeer, type RoundDeps, runRound } from './hash-round.js';
import type { HashKvResult, KvHasher } from './kv-hasher.js';

export interface EtcdChecksDeps extends RoundDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId' | 'readIndex' | 'propose'> & {
    readonly requestTimeoutMs: number;
  };
  readonly members: Pick<MembershipStore, 'list'>;
  readonly store: { readonly hashes: { readonly all: readonly KvHash[] } };
  readonly hashing: KvHasher;
  readonly log: Logger;
}

type LocalHash = Extract<HashKvResult, { ok: true }>;
type RespondingPeer = Extract<ComparedPeer, { kind: 'hash' }>;

const initialFailureTexts = {
  futureRevision: 'cannot fetch hash from slow remote peer',
  compacted: 'cannot fetch hash from remote peer; local member is behind',
  clusterIdMismatch: 'cluster ID mismatch',
};

export class EtcdChecks {
  readonly #deps: EtcdChecksDeps;
  readonly #ownId: string;
  #isCheckingNewest = false;
  #isCheckingCompactions = false;
  /** The newest compaction whose hashes were found equal on all members. */
  #checkedRevision = 0;

  /** `corruptCheckMs` is only logged. The scheduler calls the periodic checks. */
  constructor(deps: EtcdChecksDeps, corruptCheckMs = 0) {
    this.#deps = deps;
    this.#ownId = idToHex(deps.member.memberId);
    if (corruptCheckMs > 0)
      deps.log.info('enabled corruption checking', {
        'local-member-id': this.#ownId,
        interval: `${corruptCheckMs / 1000}s`,
      });
  }

  /** Asks disconnected voters too, because a member may have no connections yet when it checks itself before serving. */
  #runRound(own: KvHash, done: (peers: readonly ComparedPeer[]) => void): void {
    const { member, members, log } = this.#deps;
    const targets = members.list().filter(({ isLearner }) => !isLearner);
    runRound(this.#deps, own, { targets, revision: own.revision, timeoutMs: member.requestTimeoutMs, log }, done);
  }

  #logStart(message: string): void {
    const { member, log } = this.#deps;
    log.info(message, { 'local-member-id': this.#ownId, timeout: `${member.requestTimeoutMs / 1000}s` });
  }

  // InitialCorruptCheck

  /** Checks a member before it serves. `done` gets the reason why the member must not serve, if there is one. */
  checkAtStart(done: (error: string | undefined) => void): void {
    const { log, hashing } = this.#deps;
    this.#logStart('starting initial corruption check');
    hashing.hashKv(0, (own) => {
      if (!own.ok) return done(`${this.#ownId} failed to fetch hash (${errors[own.error].text})`);
      this.#runRound(own, (peers) => {
        for (const peer of peers) this.#logAtStart(own, peer);
        // etcd stops at any difference. If three members start together and one is corrupt, all three see a
        // difference, and none serves. So a member serves if a majority has its hash.
        const matching = 1 + peers.filter((peer) => peer.kind === 'hash' && peer.hash.hash === own.hash).length;
        if (peers.some(({ differs }) => differs) && matching < quorumOf(peers.length + 1))
          return done(`${this.#ownId} found data inconsistency with peers`);
        log.info('initial corruption checking passed; no corruption', { 'local-member-id': this.#ownId });
        done(undefined);
      });
    });
  }

  #logAtStart(own: KvHash, peer: ComparedPeer): void {
    const { log } = this.#deps;
    if (peer.kind === 'unresponsive') return;
    const fields: Fields = {
      'local-member-id': this.#ownId,
      'local-member-revision': own.revision,
      'local-member-compact-revision': own.compactRevision,
      'local-member-hash': own.hash,
      'remote-peer-id': idToHex(peer.id),
      'remote-peer-endpoints': peer.peerUrls,
    };
    if (peer.kind !== 'hash') return log.warn(initialFailureTexts[peer.kind], fields);
    const { hash, compactRevision, current } = peer.hash;
    if (hash === own.hash || own.hasNoKeys === true) return;
    const message = peer.differs
      ? 'found different hash values from remote peer'
      : 'found different compact revision values from remote peer';
    log.warn(message, {
      ...fields,
      'remote-peer-revision': current,
      'remote-peer-compact-revision': compactRevision,
      'remote-peer-hash': hash,
    });
  }

  // --corrupt-check-time

  /**
   * Compares the leader's newest history with its peers', unless the previous check still runs.
   *
   * A follower may apply an entry before the leader does, and would then seem to be ahead. So after the round, the
   * leader waits for a read index and hashes again. No correct follower can have been beyond that second hash.
   */
  checkNewest(): void {
    if (this.#isCheckingNewest) return;
    this.#isCheckingNewest = true;
    const { hashing, member, log } = this.#deps;
    const finish = (error?: keyof typeof errors) => {
      if (error !== undefined) log.warn('failed to check hash KV', { error: errors[error].text });
      this.#isCheckingNewest = false;
    };
    const hashNewest = (then: (own: LocalHash) => void) =>
      hashing.hashKv(0, (own) => (own.ok ? then(own) : finish(own.error)));
    hashNewest((first) =>
      this.#runRound(first, (peers) => {
        const confirmed = () =>
          hashNewest((second) => {
            this.#reportNewest(first, second, peers);
            finish();
          });
        member.readIndex({ context: backgroundContext, confirmed, failed: finish });
      }),
    );
  }

  /** Logs every mismatch, but raises the alarm only for the first, because that one may cause the others. */
  #reportNewest(first: LocalHash, second: LocalHash, peers: readonly ComparedPeer[]): void {
    const { log, member } = this.#deps;
    let suspect: MemberId | undefined;
    // The leader's own hash has changed although nothing was written in between.
    if (areComparable(first, second) && first.hash !== second.hash) {
      log.warn('found hash mismatch', {
        'revision-1': first.revision,
        'compact-revision-1': first.compactRevision,
        'hash-1': first.hash,
        'revision-2': second.revision,
        'compact-revision-2': second.compactRevision,
        'hash-2': second.hash,
      });
      suspect = member.memberId;
    }
    const responding = peers.filter((peer) => peer.kind === 'hash');
    for (const peer of responding)
      for (const [message, fields] of followerMismatches(first, second, peer)) {
        log.warn(message, { ...fields, 'follower-peer-id': idToHex(peer.id) });
        suspect ??= peer.id;
      }
    if (suspect !== undefined) raiseCorrupt(member, suspect, log);
    log.info('finished peer corruption check', { 'number-of-peers-checked': responding.length });
  }

  // CompactHashCheck

  /**
   * Checks the newest compaction that all voters remember, unless it was already found equal, or the previous check
   * still runs. A voter may still be at work on the newest compaction, so an inconclusive round tries the one before.
   */
  checkCompactions(): void {
    if (this.#isCheckingCompactions) return;
    this.#isCheckingCompactions = true;
    const { store, log } = this.#deps;
    this.#logStart('starting compact hash check');
    const newestFirst = store.hashes.all
      .filter(({ revision, hasNoKeys }) => revision > this.#checkedRevision && hasNoKeys !== true)
      .sort((a, b) => b.revision - a.revision);
    const finish = (count: number) => {
      log.info('finished compaction hash check', { 'number-of-hashes-checked': count });
      this.#isCheckingCompactions = false;
    };
    const checkFrom = (at: number): void => {
      const own = newestFirst[at];
      if (own === undefined) return finish(at);
      this.#runRound(own, (peers) => {
        if (peers.length > 0 && this.#reportCompaction(own, peers)) finish(at + 1);
        else checkFrom(at + 1);
      });
    };
    checkFrom(0);
  }

  /** Returns false if the round was inconclusive: nobody differs, but some voter had no comparable hash. */
  #reportCompaction(own: KvHash, peers: readonly ComparedPeer[]): boolean {
    const { log } = this.#deps;
    const skipped = peers.filter(({ comparable }) => comparable === undefined);
    for (const peer of skipped)
      log.warn("Skipped peer's hash", {
        'number-of-peers': peers.length,
        'leader-id': this.#ownId,
        'peer-id': idToHex(peer.id),
        reason: skipReason(own, peer),
      });
    if (peers.some(({ differs }) => differs)) {
      this.#raiseAlarms(own, peers);
      return true;
    }
    const checked = { 'number-of-peers-checked': peers.length - skipped.length };
    const compaction = { revision: own.revision, compactRevision: own.compactRevision };
    if (skipped.length > 0) {
      const fields = { ...checked, 'number-of-peers': peers.length, ...compaction };
      log.warn('skipped revision in compaction hash check; was not able to check all peers', fields);
      return false;
    }
    log.info('successfully checked hash on whole cluster', { ...checked, ...compaction });
    this.#checkedRevision = Math.max(this.#checkedRevision, own.revision);
    return true;
  }

  /**
   * Raises the alarm for each member that differs from the majority. Without a majority, it is unknown which members
   * are corrupt, and the alarm is raised for member 0.
   */
  #raiseAlarms(own: KvHash, peers: readonly ComparedPeer[]): void {
    const { log, member } = this.#deps;
    const fields = {
      'leader-id': this.#ownId,
      'leader-revision': own.revision,
      'leader-compact-revision': own.compactRevision,
      'leader-hash': own.hash,
    };
    const voters = [
      { id: member.memberId, isLearner: false, hash: own.hash },
      ...peers.map(({ id, comparable }) => ({ id, isLearner: false, hash: comparable })),
    ];
    const result = compareHashes(voters);
    const majority = result.kind === 'majority' ? result.hash : undefined;
    if (majority === undefined) {
      const what = 'Detected compaction hash mismatch but cannot identify the corrupted members';
      log.error(`${what}, so intentionally set the memberID as 0`, fields);
      raiseCorrupt(member, noMember, log);
    }
    for (const hash of new Set(voters.flatMap((voter) => voter.hash ?? []))) {
      if (hash === majority) continue;
      const ids = voters.filter((voter) => voter.hash === hash).map(({ id }) => id);
      if (majority !== undefined) for (const id of ids) raiseCorrupt(member, id, log);
      log.error('Detected compaction hash mismatch', {
        ...fields,
        'peer-hash': hash,
        'peer-ids': ids.map(idToHex).join(' '),
        'quorum-exist': majority !== undefined,
      });
    }
  }
}

/** Yields a log line for each way in which a follower contradicts the leader's hashes from before and after the round. */
function* followerMismatches(
  first: LocalHash,
  second: LocalHash,
  { hash: follower, differs }: RespondingPeer,
): Iterable<readonly [message: string, fields: Fields]> {
  if (follower.current > second.current)
    yield [
      "revision from follower must be less than or equal to leader's",
      { 'leader-revision': second.current, 'follower-revision': follower.current },
    ];
  const compacted = {
    'leader-compact-revision': second.compactRevision,
    'follower-compact-revision': follower.compactRevision,
  };
  if (follower.compactRevision > second.compactRevision)
    yield ["compact revision from follower must be less than or equal to leader's", compacted];
  if (differs)
    yield [
      'same compact revision then hashes must match',
      { ...compacted, 'leader-hash': first.hash, 'follower-hash': follower.hash },
    ];
}

function skipReason(own: KvHash, peer: ComparedPeer): string {
  if (peer.kind !== 'hash') return 'no response';
  return `the peer's CompactRevision ${peer.hash.compactRevision} doesn't match leader's CompactRevision ${own.compactRevision}`;
}
