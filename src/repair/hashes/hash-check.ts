/**
 * Compares this member's data with the voters'. Every member does so by default, because the leader may be a Go etcd,
 * or the member that differs. Nobody waits for a learner's hash, and a learner acts only on its own mismatch.
 *
 *     this member differs from a majority      it rebuilds itself; if it cannot, CORRUPT names it
 *     another one does                         it is asked to check itself; if it does not do that, CORRUPT names it
 *     no majority, or only one with copies     once all voters have responded, CORRUPT names member 0, as in etcd
 *
 * Compaction hashes are always compared, because they cost nothing. But some etcd versions store a wrong hash after an
 * interrupted compaction, so a mismatch only triggers a full comparison, in which all members rehash. Full comparisons
 * also run periodically, less often as the data grows. In every interval, members also compare their revisions at one
 * applied index, which is free too. A mismatch there triggers the next full comparison early.
 *
 * Rule: nothing is done about a difference until full comparisons have found it twice in a row.
 */

import type { AlarmStore } from '../../apply/alarm-store.js';
import { noBytes } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { compareHashes, type HashComparison } from '../../diagnosis/hash-comparison.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { Survey } from '../../member/peers/survey.js';
import { raiseCorrupt } from '../../member/ports/internal-requests.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Mode } from '../../member/ports/mode.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import type { Store } from '../../mvcc/store.js';
import type { Repair } from '../repair.js';
import type { KvHasher } from './kv-hasher.js';
import {
  type ClusterHashes,
  collectHashes,
  type HashQuery,
  probeAhead,
  type RevisionCountDeps,
} from './revision-counts.js';

/** The peer route that requests a self-check. Status 200: the member will check, and repair itself if it differs. */
export const checkHashPath = '/quorate/check-hash';

/** Each member's hashing budget per interval, including its peers' requests: about 130 ms of work. */
const bytesPerInterval = 64 << 20;
/** The cost of hashing one key, expressed in bytes. */
const keyCostBytes = 1000;
/** While nothing changes, full comparisons are this many times further apart. */
const idleFactor = 60;
/** An inconclusive full comparison is retried after this fraction of the usual interval. */
const retryShare = 1 / 4;
/** How long to wait for peers to reach a revision, and before rechecking a mismatch. */
const settleMsMax = 1000;
const mismatchesRequired = 2;
/** Peers' requests for a self-check may start at most this many comparisons per interval. */
const requestsPerInterval = 4;
const requestTimeoutMs = 10_000;
/** After this many requests and this much time, a member that still differs is assumed not to repair itself. */
const selfRepairLimit = { times: 3, ms: 60_000 };
/** While the dashboard is open, `result` is refreshed this often. */
const refreshMs = 60_000;

export interface HashCheckDeps extends RevisionCountDeps {
  readonly member: RevisionCountDeps['member'] & Pick<MemberApi, 'propose' | 'nowMs'>;
  readonly store: Pick<Store, 'revision' | 'compactedRevision' | 'resets'> & {
    readonly hashes: { readonly all: readonly KvHash[] };
    readonly values: { sizeInUseBytes(): number };
    readonly index: { readonly liveKeys: number };
    readonly counters: { hashMismatches: number; lastHashMatchSeconds: number };
  };
  readonly hashing: KvHasher;
  readonly alarms: Pick<AlarmStore, 'list'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly log: Logger;
  readonly repair: Pick<
    Repair,
    'isPossible' | 'isCopy' | 'hadHashMismatch' | 'survey' | 'onHashMatch' | 'onHashMismatch'
  >;
  revisionAt(index: number): number | undefined;
  wallMs(): number;
}

export class HashCheck {
  /** The last comparison, for the dashboard: the hash of each member that gave one, by its id in hex. */
  result: { readonly revision: number; readonly hashes: Readonly<Record<string, number>> } | undefined;
  #refreshAtMs = 0;
  readonly #checkRequests = new Map<MemberId, { readonly times: number; readonly sinceMs: number }>();
  readonly #deps: HashCheckDeps;
  readonly #intervalMs: number;
  readonly #settleMs: number;
  /** The scheduled step. Undefined while a request is in flight. */
  #nextStep: (() => void) | undefined = () => this.#start();
  #nextStepMs: number;
  #isIdle = true;
  #comparedCompaction = 0;
  /** When a full comparison last matched, and the `#fingerprint` that it covered. */
  #lastFullMatchMs = Number.NEGATIVE_INFINITY;
  #fullFingerprint = '';
  /** When the last full comparison started, even if it was inconclusive. */
  #lastFullStartMs = Number.NEGATIVE_INFINITY;
  #needsFullCheck = false;
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  /** When a voter's revision last triggered an early full comparison. */
  #expeditedMs = Number.NEGATIVE_INFINITY;
  #surveyedRevision = 0;
  #probedIndex = 0;
  /** The mismatch that the latest comparisons found, and how many in a row found it. */
  #mismatch = '';
  #mismatchCount = 0;

  /** With an interval of 0, nothing is ever compared. */
  constructor(deps: HashCheckDeps, intervalMs: number) {
    this.#deps = deps;
    this.#intervalMs = intervalMs > 0 ? intervalMs : Number.POSITIVE_INFINITY;
    this.#settleMs = Math.min(intervalMs, settleMsMax);
    this.#nextStepMs = deps.member.nowMs() + (this.#isUrgent ? 0 : this.#intervalMs);
  }

  /** True if this member's hash differed before the restart. Clients are blocked until it is rechecked. */
  get #isUrgent(): boolean {
    return this.#deps.repair.hadHashMismatch && this.#intervalMs < Number.POSITIVE_INFINITY;
  }

  /** Refreshes `result` soon, unless it is recent. A large database compares only its last compaction's hash. */
  refresh(): void {
    const { member, store, mode, hashing } = this.#deps;
    // The dashboard may call this during a restore.
    if (member.nowMs() < this.#refreshAtMs || mode.current === 'restoring') return;
    this.#refreshAtMs = member.nowMs() + refreshMs;
    const revision = this.#costBytes() <= bytesPerInterval ? store.revision : store.hashes.all.at(-1)?.revision;
    if (revision === undefined) return;
    hashing.hashKv(revision, (own) => {
      if (own.ok && own.hasNoKeys !== true) this.#compare({ own, target: revision, withLearners: true }, () => {});
    });
  }

  #costBytes(): number {
    const { values, index } = this.#deps.store;
    return values.sizeInUseBytes() + index.liveKeys * keyCostBytes;
  }

  #compare(query: HashQuery, done: (round: ClusterHashes) => void): void {
    const { member, repair } = this.#deps;
    collectHashes(this.#deps, query, (round) => {
      const entries = round.hashes.flatMap(({ id, hash }) =>
        hash === undefined ? [] : [[idToHex(id), hash] as const],
      );
      this.result = { revision: round.revision, hashes: Object.fromEntries(entries) };
      if (!repair.isCopy && mismatchOf(compareHashes(round.hashes)) === '') return done(round);
      // Find out whose data is only a copy of another member's. The hash of an unresponsive member does not count.
      repair.survey((survey) => {
        const hashes = round.hashes.map((each) => {
          if (each.id === member.memberId) return { ...each, isCopy: repair.isCopy };
          const { state, isCopy = false } = survey.get(each.id) ?? {};
          return { ...each, isCopy, hash: state?.kind === 'unresponsive' ? undefined : each.hash };
        });
        done({ ...round, hashes });
      });
    });
  }

  tick(nowMs: number): void {
    const { repair } = this.#deps;
    if (repair.hadHashMismatch && !this.#isUrgent) repair.onHashMatch(false);
    const next = this.#nextStep;
    if (nowMs < this.#nextStepMs || next === undefined) return;
    this.#nextStep = undefined;
    this.#isIdle = false;
    next();
  }

  /** Handles a peer's report that this member differs. Returns false if this member will not act on it. */
  requestCheck(): boolean {
    if (this.#intervalMs === Number.POSITIVE_INFINITY || !this.#deps.repair.isPossible) return false;
    const nowMs = this.#deps.member.nowMs();
    if (nowMs - this.#lastRequestMs < this.#intervalMs / requestsPerInterval) return true;
    this.#lastRequestMs = nowMs;
    this.#needsFullCheck = true;
    if (this.#isIdle) this.#nextStepMs = nowMs;
    return true;
  }

  #schedule(ms: number, next: () => void): void {
    this.#nextStep = next;
    this.#nextStepMs = this.#deps.member.nowMs() + ms;
  }

  #scheduleNext(): void {
    this.#isIdle = true;
    this.#needsFullCheck ||= this.#isUrgent;
    this.#schedule(this.#needsFullCheck ? this.#settleMs : this.#intervalMs, () => this.#start());
  }

  #start(): void {
    const { peers, repair } = this.#deps;
    if (this.#voters.every(({ id }) => peers.activeSinceMs(id) === undefined)) return this.#scheduleNext();
    if (this.#needsFullCheck || this.#isFullCheckDue()) return this.#compareFully();
    repair.survey((survey) =>
      // By the next tick, this member has usually applied what the others have reported.
      this.#probeEtcd(survey, (isAhead) =>
        this.#schedule(0, () => this.#onSurvey(isAhead || this.#differsFrom(survey))),
      ),
    );
  }

  /** Detects an etcd voter that is ahead by requesting the next revision's hash. etcd reports no applied index. */
  #probeEtcd(survey: Survey, done: (isAhead: boolean) => void): void {
    const { revision, applied } = this.#deps.member;
    // etcd logs each such request, so send only one after new entries, once the revision has stopped changing.
    const isUnchanged = revision === this.#surveyedRevision;
    this.#surveyedRevision = revision;
    const etcd = this.#voters.filter(({ id }) => survey.get(id)?.state.kind === 'etcd');
    if (!isUnchanged || applied === this.#probedIndex || !this.#mayExpedite) return done(false);
    this.#probedIndex = applied;
    probeAhead(this.#deps, etcd, done);
  }

  #differsFrom(survey: Survey): boolean {
    return this.#voters.some(({ id }) => {
      const state = survey.get(id)?.state;
      if (state?.kind !== 'intact' || state.revision === 0) return false;
      return state.revision !== (this.#deps.revisionAt(state.applied) ?? state.revision);
    });
  }

  get #mayExpedite(): boolean {
    return this.#deps.member.nowMs() - this.#expeditedMs >= this.#fullIntervalMs();
  }

  #onSurvey(isSuspect: boolean): void {
    const { member, store } = this.#deps;
    const compaction = store.hashes.all.at(-1);
    if (isSuspect && this.#mayExpedite) {
      this.#expeditedMs = member.nowMs();
      this.#compareFully();
    } else if (compaction !== undefined && compaction.revision > this.#comparedCompaction)
      this.#compareCompaction(compaction);
    else this.#scheduleNext();
  }

  get #voters() {
    return this.#deps.members.list().filter(({ isLearner }) => !isLearner);
  }

  /** The time between two full comparisons. Learners add to the cost, because they request hashes from the voters. */
  #fullIntervalMs(): number {
    const cost = this.#costBytes() * this.#deps.members.list().length;
    return Math.ceil(cost / bytesPerInterval) * this.#intervalMs;
  }

  #isFullCheckDue(): boolean {
    const intervalMs = this.#fullIntervalMs();
    const isIdle = this.#fingerprint() === this.#fullFingerprint;
    const nowMs = this.#deps.member.nowMs();
    return (
      nowMs - this.#lastFullMatchMs >= intervalMs * (isIdle ? idleFactor : 1) &&
      nowMs - this.#lastFullStartMs >= intervalMs * retryShare
    );
  }

  /** Changes with each entry, and when a voter connects, because it may have been started on other data. */
  #fingerprint(): string {
    const { store, member, peers } = this.#deps;
    return [
      member.applied,
      store.revision,
      store.compactedRevision,
      ...this.#voters.map(({ id }) => peers.activeSinceMs(id)),
    ].join();
  }

  #compareCompaction(own: KvHash): void {
    this.#comparedCompaction = own.revision;
    if (own.hasNoKeys === true) return this.#scheduleNext();
    this.#compare({ own, target: own.revision }, ({ hashes }) => {
      const result = compareHashes(hashes);
      if (mismatchOf(result) !== '') this.#needsFullCheck = true;
      else if (result.kind === 'majority') this.#recordMatch();
      this.#scheduleNext();
    });
  }

  #compareFully(): void {
    const { store, hashing } = this.#deps;
    const { resets } = store;
    const fingerprint = this.#fingerprint();
    this.#surveyedRevision = store.revision;
    this.#needsFullCheck = false;
    this.#lastFullStartMs = this.#deps.member.nowMs();
    // For the revision of a compaction, members return its cached hash. Revision 0 makes them rehash.
    const target = store.revision > store.compactedRevision ? store.revision : 0;
    hashing.hashKv(target, (own) => {
      if (own.ok && own.hasNoKeys === true) this.#deps.repair.onHashMatch(false);
      if (!own.ok || own.hasNoKeys === true) return this.#scheduleNext();
      this.#schedule(this.#settleMs, () =>
        this.#compare({ own, target }, (round) => {
          // A snapshot has replaced the data since it was hashed, or is replacing it.
          if (store.resets !== resets || this.#deps.mode.current === 'restoring') this.#mismatch = '';
          else this.#onCompared(round, fingerprint);
          this.#scheduleNext();
        }),
      );
    });
  }

  #onCompared(round: ClusterHashes, fingerprint: string): void {
    const result = compareHashes(round.hashes);
    if (result.kind === 'unknown') return;
    if (result.kind === 'majority') {
      const { member, repair } = this.#deps;
      for (const id of this.#checkRequests.keys()) if (!result.differing.includes(id)) this.#checkRequests.delete(id);
      if (!result.differing.includes(member.memberId)) repair.onHashMatch(result.isConfirmed);
    }
    const mismatch = mismatchOf(result);
    this.#mismatchCount = mismatch === this.#mismatch ? this.#mismatchCount + 1 : 1;
    this.#mismatch = mismatch;
    if (mismatch === '') {
      this.#lastFullMatchMs = this.#deps.member.nowMs();
      this.#fullFingerprint = fingerprint;
      this.#recordMatch();
    } else if (this.#mismatchCount < mismatchesRequired) this.#needsFullCheck = true;
    else this.#onMismatch(result, round);
  }

  #recordMatch(): void {
    this.#deps.store.counters.lastHashMatchSeconds = Math.floor(this.#deps.wallMs() / 1000);
  }

  #onMismatch(result: Exclude<HashComparison, { kind: 'unknown' }>, { revision, hashes }: ClusterHashes): void {
    const { member, store, log, repair } = this.#deps;
    // Force a full comparison in the next interval, regardless of the budget.
    this.#lastFullMatchMs = this.#lastFullStartMs = Number.NEGATIVE_INFINITY;
    this.#mismatch = '';
    store.counters.hashMismatches++;
    // Only a voter may raise the alarm. It blocks all writes, and the cluster does not depend on a learner.
    const mayAlarm = this.#voters.some(({ id }) => id === member.memberId);
    const fields = { revision, hashes: Object.fromEntries(hashes.map(({ id, hash }) => [idToHex(id), hash ?? null])) };
    if (result.kind === 'split') {
      log.error('the data of members differs, and no majority agrees', fields);
      // A voter that has not responded may still decide the split.
      if (result.isFinal && mayAlarm) this.#raiseAlarm(noMember);
      return;
    }
    log.error('the data of members differs from the majority', { members: result.differing.map(idToHex), ...fields });
    const error = `its hash at revision ${revision} differs from that of a majority`;
    const differs = result.differing.includes(member.memberId);
    if (differs && repair.isPossible) repair.onHashMismatch(error);
    else if (mayAlarm && differs) this.#raiseAlarm(member.memberId);
    else if (mayAlarm) for (const id of result.differing) this.#requestSelfCheck(id);
  }

  /** Asks a member to check itself. A timeout raises no alarm, because the member may have halted for repair. */
  #requestSelfCheck(id: MemberId): void {
    const nowMs = this.#deps.member.nowMs();
    const { times = 0, sinceMs = nowMs } = this.#checkRequests.get(id) ?? {};
    this.#checkRequests.set(id, { times: times + 1, sinceMs });
    if (times >= selfRepairLimit.times && nowMs - sinceMs >= selfRepairLimit.ms) this.#raiseAlarm(id);
    const headers = { 'Content-Length': '0' };
    const request = {
      method: 'POST',
      path: checkHashPath,
      headers,
      body: noBytes,
      timeoutMs: requestTimeoutMs,
    } as const;
    this.#deps.peers.request(id, request, (response) => {
      if (response?.status === 404 || response?.status === 409) this.#raiseAlarm(id);
    });
  }

  #raiseAlarm(memberID: MemberId): void {
    const { member, alarms, log } = this.#deps;
    if (alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === memberID)) return;
    log.warn('raising the CORRUPT alarm', { 'member-id': idToHex(memberID) });
    raiseCorrupt(member, memberID, log);
  }
}

/** Returns a key that identifies the mismatch, or an empty string if there is none. */
function mismatchOf(result: HashComparison): string {
  if (result.kind === 'majority') return result.differing.join();
  return result.kind === 'split' ? 'split' : '';
}
