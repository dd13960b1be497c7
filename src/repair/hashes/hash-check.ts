/**
 * Compares this member's data with the voters'. Every member does so by default, because the leader may be a Go etcd,
 * or the member that differs. Nobody waits for a learner's hash, and a learner acts only on its own mismatch.
 *
 * A full comparison makes all members hash their data, so it runs less often as the data grows. In the intervals
 * between, two checks that cost nothing can bring it forward:
 *
 *     revisions     members with the same applied index must have the same revision
 *     compactions   each compaction leaves a hash, which members remember
 *
 * Neither counts as a mismatch by itself. For example, some etcd versions store a wrong hash after an interrupted
 * compaction, although their data is right.
 *
 * Rule: nothing is done about a difference until full comparisons have found it twice in a row. `mismatch-handler.ts`
 * then decides what follows.
 */

import type { AlarmStore } from '../../apply/alarm-store.js';
import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { compareHashes, type HashComparison } from '../../diagnosis/hash-comparison.js';
import type { Survey } from '../../member/peers/survey.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Mode } from '../../member/ports/mode.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import type { Store } from '../../mvcc/store.js';
import type { Repair } from '../repair.js';
import type { KvHasher } from './kv-hasher.js';
import { type Mismatch, MismatchHandler } from './mismatch-handler.js';
import {
  type ClusterHashes,
  collectHashes,
  type HashQuery,
  probeAhead,
  type RevisionCountDeps,
} from './revision-counts.js';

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
  readonly #handler: MismatchHandler;
  readonly #deps: HashCheckDeps;
  readonly #intervalMs: number;
  readonly #settleMs: number;
  /** The scheduled step. Undefined while a request is in flight. */
  #nextStep: (() => void) | undefined = () => this.#start();
  #nextStepMs: number;
  /** True between two checks, when a peer's request may bring the next one forward. */
  #isIdle = true;
  /** The revision of the newest compaction whose hash was compared. */
  #comparedCompaction = 0;
  /** When a full comparison last matched, and the `#fingerprint` that it covered. */
  #lastFullMatchMs = Number.NEGATIVE_INFINITY;
  #fullFingerprint = '';
  /** When the last full comparison started, even if it was inconclusive. */
  #lastFullStartMs = Number.NEGATIVE_INFINITY;
  #needsFullCheck = false;
  /** When a peer's request last started a comparison. */
  #lastRequestMs = Number.NEGATIVE_INFINITY;
  /** When a voter's revision last triggered an early full comparison. */
  #expeditedMs = Number.NEGATIVE_INFINITY;
  /** This member's revision at the previous check, and its applied index when it last probed the etcd voters. */
  #surveyedRevision = 0;
  #probedIndex = 0;
  /** The mismatch that the latest comparisons found, and how many in a row found it. */
  #mismatch = '';
  #mismatchCount = 0;

  /** With an interval of 0, nothing is ever compared. */
  constructor(deps: HashCheckDeps, intervalMs: number) {
    this.#deps = deps;
    this.#handler = new MismatchHandler(deps);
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
      // A member that was rebuilt from a corrupt peer has that peer's hash, and the two would outvote the one member
      // with the right data. So find out whose data is only a copy. A member that does not respond may be one too, so
      // its hash does not count.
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
    // A member that restarts after a mismatch waits for a match. With the check turned off, it would wait forever.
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
    // etcd logs each such request. So send one only in the case that it can reveal: this member has applied new
    // entries, but its revision has stood still. etcd may have made revisions of those entries.
    const mayHaveSkippedWrites = revision === this.#surveyedRevision && applied !== this.#probedIndex;
    this.#surveyedRevision = revision;
    const etcd = this.#voters.filter(({ id }) => survey.get(id)?.state.kind === 'etcd');
    if (!mayHaveSkippedWrites || !this.#mayExpedite) return done(false);
    this.#probedIndex = applied;
    probeAhead(this.#deps, etcd, done);
  }

  /** Whether a voter reports another revision than this member had at the same applied index. */
  #differsFrom(survey: Survey): boolean {
    return this.#voters.some(({ id }) => {
      const state = survey.get(id)?.state;
      if (state?.kind !== 'intact' || state.revision === 0) return false;
      return state.revision !== (this.#deps.revisionAt(state.applied) ?? state.revision);
    });
  }

  /** A suspicion that full comparisons cannot confirm would recur in every interval, and exceed the hashing budget. */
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
      if (!own.ok) return this.#scheduleNext();
      if (own.hasNoKeys === true) {
        // Such a hash cannot be compared, so a member that waits for a match after its restart would never serve.
        this.#deps.repair.onHashMatch(false);
        return this.#scheduleNext();
      }
      // Give the peers time to apply the revision, or they would respond that it is a future one.
      this.#schedule(this.#settleMs, () =>
        this.#compare({ own, target }, (round) => {
          // If a snapshot has replaced the data since it was hashed, a mismatch would start a repair of good data.
          const isReplaced = store.resets !== resets || this.#deps.mode.current === 'restoring';
          if (isReplaced) this.#mismatch = '';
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
      this.#handler.forgetAllBut(result.differing);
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

  #onMismatch(result: Mismatch, found: ClusterHashes): void {
    // Force a full comparison in the next interval, regardless of the budget.
    this.#lastFullMatchMs = this.#lastFullStartMs = Number.NEGATIVE_INFINITY;
    this.#mismatch = '';
    this.#deps.store.counters.hashMismatches++;
    this.#handler.handle(result, found);
  }
}

/** Returns a key that identifies the mismatch, or an empty string if there is none. */
function mismatchOf(result: HashComparison): string {
  if (result.kind === 'majority') return result.differing.join();
  return result.kind === 'split' ? 'split' : '';
}
