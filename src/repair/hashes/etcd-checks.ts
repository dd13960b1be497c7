/**
 * Finds members whose data differ, by comparing hashes. The CORRUPT alarm then names the members that differ.
 *
 * There are three checks, as in etcd (`corrupt.go`):
 *
 * - A restarted member compares itself with the others before it serves. Unlike in etcd, it serves if a majority has its
 *   hash. Otherwise one corrupt member would stop all those that start together with it.
 * - The leader regularly compares its newest history with that of all others.
 * - The leader also compares the hashes recorded by finished compactions, which never change.
 *
 * Unlike in etcd, only voters are checked, because the alarm for a learner would stop the whole cluster.
 *
 * Without live keys, a hash depends only on the progress of compaction, not on data. etcd then reports a mismatch, but
 * this server does not.
 */

import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Fields } from '../../base/logger.js';
import { quorumOf } from '../../cluster/readiness.js';
import { compareHashes } from '../../diagnosis/hash-comparison.js';
import { fetchPeerHashes, type PeerHashDeps, type PeerHashResult } from '../../member/peers/peer-hashes.js';
import { raiseCorrupt } from '../../member/ports/internal-requests.js';
import { backgroundContext, type MemberApi } from '../../member/ports/member-api.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { errors } from '../../wire/errors.js';
import type { PeerHash } from '../../wire/messages/hash-kv-json.js';
import type { HashKvResult, KvHasher } from './kv-hasher.js';

export interface EtcdChecksDeps extends PeerHashDeps {
  readonly member: Pick<MemberApi, 'readIndex' | 'propose'>;
  readonly hashing: KvHasher;
  /** Returns the hashes recorded by finished compactions. */
  compactionHashes(): readonly KvHash[];
}

type LocalHash = Extract<HashKvResult, { ok: true }>;

export class EtcdChecks {
  readonly #deps: EtcdChecksDeps;
  /** The newest compaction whose hashes were found equal on all members. */
  #checkedRevision = 0;

  constructor(deps: EtcdChecksDeps) {
    this.#deps = deps;
  }

  /** Checks a member before it serves. `done` gets the reason why the member must not serve, if there is one. */
  checkAtStart(done: (error: string | undefined) => void): void {
    const { log, hashing, requestTimeoutMs } = this.#deps;
    const own = this.#logFields();
    log.info('starting initial corruption check', { ...own, timeout: `${requestTimeoutMs / 1000}s` });
    hashing.hashKv(0, (local) => {
      if (!local.ok) return done(`${own['local-member-id']} failed to fetch hash (${errors[local.error].text})`);
      fetchPeerHashes(this.#deps, local.revision, (peers) => {
        let differs = 0;
        for (const peer of peers) if (this.#differsAtStart(local, peer)) differs++;
        const matching = 1 + peers.filter((peer) => peer.kind === 'hash' && peer.hash.hash === local.hash).length;
        if (differs > 0 && matching < quorumOf(peers.length + 1))
          return done(`${own['local-member-id']} found data inconsistency with peers`);
        log.info('initial corruption checking passed; no corruption', own);
        done(undefined);
      });
    });
  }

  /** Whether the peer's hash differs. Hashes are comparable only at the same revision and compact revision. */
  #differsAtStart(local: LocalHash, peer: PeerHashResult): boolean {
    const { log } = this.#deps;
    const fields: Fields = {
      ...this.#logFields(),
      'local-member-revision': local.revision,
      'local-member-compact-revision': local.compactRevision,
      'local-member-hash': local.hash,
      'remote-peer-id': idToHex(peer.id),
      'remote-peer-endpoints': peer.peerUrls,
    };
    switch (peer.kind) {
      case 'unresponsive':
        return false;
      case 'futureRevision':
        log.warn('cannot fetch hash from slow remote peer', fields);
        return false;
      case 'compacted':
        log.warn('cannot fetch hash from remote peer; local member is behind', fields);
        return false;
      case 'clusterIdMismatch':
        log.warn('cluster ID mismatch', fields);
        return false;
      case 'hash': {
        const { hash, compactRevision, current } = peer.hash;
        if (hash === local.hash || local.hasNoKeys === true) return false;
        const remote = {
          'remote-peer-revision': current,
          'remote-peer-compact-revision': compactRevision,
          'remote-peer-hash': hash,
        };
        const differs = compactRevision === local.compactRevision;
        if (differs) log.warn('found different hash values from remote peer', { ...fields, ...remote });
        else log.warn('found different compact revision values from remote peer', { ...fields, ...remote });
        return differs;
      }
    }
  }

  /** Compares the leader's newest history with its peers'. `done` gets an error if the check is incomplete. */
  checkNow(done: (error: string | undefined) => void): void {
    const { hashing, member } = this.#deps;
    hashing.hashKv(0, (first) => {
      if (!first.ok) return done(errors[first.error].text);
      fetchPeerHashes(this.#deps, first.revision, (peers) => {
        member.readIndex({
          context: backgroundContext,
          confirmed: () =>
            hashing.hashKv(0, (second) => {
              if (!second.ok) return done(errors[second.error].text);
              this.#compareLatest(first, second, peers);
              done(undefined);
            }),
          failed: (error) => done(errors[error].text),
        });
      });
    });
  }

  /** Compares the hashes, and raises at most one alarm, because the first mismatch may cause the others. */
  #compareLatest(first: LocalHash, second: LocalHash, peers: readonly PeerHashResult[]): void {
    const { log, memberId } = this.#deps;
    let suspect = this.#isStable(first, second) ? undefined : memberId;
    let checked = 0;
    for (const peer of peers) {
      if (peer.kind !== 'hash') continue;
      checked++;
      if (!this.#agrees(first, second, peer)) suspect ??= peer.id;
    }
    if (suspect !== undefined) raiseCorrupt(this.#deps.member, suspect, log);
    log.info('finished peer corruption check', { 'number-of-peers-checked': checked });
  }

  /** False if the hash has changed although nothing was written between the two measurements. */
  #isStable(first: LocalHash, second: LocalHash): boolean {
    const isSame = first.revision === second.revision && first.compactRevision === second.compactRevision;
    if (!isSame || first.hasNoKeys === true || first.hash === second.hash) return true;
    this.#deps.log.warn('found hash mismatch', {
      'revision-1': first.revision,
      'compact-revision-1': first.compactRevision,
      'hash-1': first.hash,
      'revision-2': second.revision,
      'compact-revision-2': second.compactRevision,
      'hash-2': second.hash,
    });
    return false;
  }

  #agrees(
    first: LocalHash,
    second: LocalHash,
    { id, hash }: { readonly id: MemberId; readonly hash: PeerHash },
  ): boolean {
    const { log } = this.#deps;
    const follower = { 'follower-peer-id': idToHex(id) };
    let agrees = true;
    if (hash.current > second.current) {
      log.warn("revision from follower must be less than or equal to leader's", {
        'leader-revision': second.current,
        'follower-revision': hash.current,
        ...follower,
      });
      agrees = false;
    }
    const compacted = {
      'leader-compact-revision': second.compactRevision,
      'follower-compact-revision': hash.compactRevision,
    };
    if (hash.compactRevision > second.compactRevision) {
      log.warn("compact revision from follower must be less than or equal to leader's", { ...compacted, ...follower });
      agrees = false;
    }
    const isComparable = hash.compactRevision === first.compactRevision && first.hasNoKeys !== true;
    if (isComparable && hash.hash !== first.hash) {
      const hashes = { 'leader-hash': first.hash, 'follower-hash': hash.hash };
      log.warn('same compact revision then hashes must match', { ...compacted, ...hashes, ...follower });
      agrees = false;
    }
    return agrees;
  }

  /** Checks the newest compaction that all members remember, unless it was already found equal. */
  checkCompactions(done: () => void): void {
    const { log, requestTimeoutMs } = this.#deps;
    log.info('starting compact hash check', { ...this.#logFields(), timeout: `${requestTimeoutMs / 1000}s` });
    const hashes = this.#deps
      .compactionHashes()
      .filter(({ revision, hasNoKeys }) => revision > this.#checkedRevision && hasNoKeys !== true);
    this.#checkCompaction(
      [...hashes].sort((a, b) => b.revision - a.revision),
      0,
      done,
    );
  }

  #checkCompaction(hashes: readonly KvHash[], at: number, done: () => void): void {
    const { log } = this.#deps;
    const local = hashes[at];
    const finish = (count: number) => {
      log.info('finished compaction hash check', { 'number-of-hashes-checked': count });
      done();
    };
    if (local === undefined) return finish(hashes.length);
    fetchPeerHashes(this.#deps, local.revision, (peers) => {
      if (peers.length > 0 && this.#compareCompaction(local, peers)) finish(at + 1);
      else this.#checkCompaction(hashes, at + 1, done);
    });
  }

  /** Compares one compaction's hashes. Returns false if inconclusive, so that the caller tries an older one. */
  #compareCompaction(local: KvHash, peers: readonly PeerHashResult[]): boolean {
    const byHash = new Map([[local.hash, [this.#deps.memberId]]]);
    let checked = 0;
    for (const peer of peers) {
      const skipped = skipReason(local, peer);
      if (skipped !== undefined || peer.kind !== 'hash') {
        this.#logSkipped(peers.length, peer.id, skipped ?? '');
        continue;
      }
      checked++;
      byHash.set(peer.hash.hash, [...(byHash.get(peer.hash.hash) ?? []), peer.id]);
    }
    if (byHash.size === 1) return this.#recordMatch(local, checked, peers.length);
    this.#raiseAlarms(local, byHash, [this.#deps.memberId, ...peers.map(({ id }) => id)]);
    return true;
  }

  #logSkipped(count: number, id: MemberId, reason: string): void {
    const leader = idToHex(this.#deps.memberId);
    this.#deps.log.warn("Skipped peer's hash", {
      'number-of-peers': count,
      'leader-id': leader,
      'peer-id': idToHex(id),
      reason,
    });
  }

  #recordMatch({ revision, compactRevision }: KvHash, checked: number, count: number): boolean {
    const { log } = this.#deps;
    const fields = { revision, compactRevision };
    if (checked === count) {
      log.info('successfully checked hash on whole cluster', { 'number-of-peers-checked': checked, ...fields });
      this.#checkedRevision = Math.max(this.#checkedRevision, revision);
      return true;
    }
    log.warn('skipped revision in compaction hash check; was not able to check all peers', {
      'number-of-peers-checked': checked,
      'number-of-peers': count,
      ...fields,
    });
    return false;
  }

  /**
   * Raises the alarm for each member that differs from the majority. Without a majority, it is unknown which members
   * are corrupt, and the alarm is raised for member 0.
   */
  #raiseAlarms(local: KvHash, byHash: ReadonlyMap<number, readonly MemberId[]>, memberIds: readonly MemberId[]): void {
    const { log } = this.#deps;
    const fields = {
      'leader-id': idToHex(this.#deps.memberId),
      'leader-revision': local.revision,
      'leader-compact-revision': local.compactRevision,
      'leader-hash': local.hash,
    };
    const hashOf = (id: MemberId) => [...byHash].find(([, ids]) => ids.includes(id))?.[0];
    const result = compareHashes(memberIds.map((id) => ({ id, isLearner: false, hash: hashOf(id) })));
    const majority = result.kind === 'majority' ? result.hash : undefined;
    if (majority === undefined) {
      const what = 'Detected compaction hash mismatch but cannot identify the corrupted members';
      log.error(`${what}, so intentionally set the memberID as 0`, fields);
      raiseCorrupt(this.#deps.member, noMember, log);
    }
    for (const [hash, ids] of byHash) {
      if (hash === majority) continue;
      if (majority !== undefined) for (const id of ids) raiseCorrupt(this.#deps.member, id, log);
      log.error('Detected compaction hash mismatch', {
        ...fields,
        'peer-hash': hash,
        'peer-ids': ids.map(idToHex).join(' '),
        'quorum-exist': majority !== undefined,
      });
    }
  }

  #logFields() {
    return { 'local-member-id': idToHex(this.#deps.memberId) };
  }
}

function skipReason(local: KvHash, peer: PeerHashResult): string | undefined {
  if (peer.kind !== 'hash') return 'no response';
  const { compactRevision } = peer.hash;
  if (compactRevision === local.compactRevision) return undefined;
  return `the peer's CompactRevision ${compactRevision} doesn't match leader's CompactRevision ${local.compactRevision}`;
}
