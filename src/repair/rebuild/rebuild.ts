/**
 * The offline phase of a repair, during which raft does not run. The member surveys its peers repeatedly, and follows
 * `planRepair`: it gathers more evidence, changes its files, or waits.
 */

import { utf8 } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { type Logger, silentLogger } from '../../base/logger.js';
import type { OpenedWal } from '../../formats/wal/open.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { repairPath } from '../../member/peers/survey.js';
import type { Damage } from '../../member/ports/damage.js';
import { fanOut } from '../../member/ports/peers.js';
import { type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import type { RepairDirectory, Replacement } from '../damage/directory.js';
import { type NewLog, snapFolderIn } from '../damage/quarantine.js';
import { noSpaceFailure } from '../damage/status.js';
import type { HistorySurvey } from '../history/history-survey.js';
import type { LifecycleEvent } from '../lifecycle/lifecycle.js';
import { gatherAgreement, gatherHashes } from './evidence.js';
import { type BlockCandidate, type DamagedBlock, type Examination, examine, type OfflineFiles } from './examination.js';
import { type Agreement, chooseBlock, type Evidence, type PlanInputs, planRepair, type RepairPlan } from './plan.js';
import type { RepairPeers } from './repair-peers.js';
import { type FetchRevisions, revisionFetcher } from './revisions.js';

/** The maximum backoff between requests for a database. A peer ignores the request while it is sending. */
const backoffMsMax = 30_000;
/** The disk space needed for the repair marker, the quarantine folders and an empty log. */
const replacementBytes = 64 << 10;
/** Inconclusive evidence is gathered again after this multiple of the time that gathering it took. */
const backoffFactor = 4;

export interface RebuildDeps {
  readonly directory: RepairDirectory;
  readonly files: OfflineFiles;
  readonly repairPeers: RepairPeers;
  readonly log: Logger;
  readonly electionMs: number;
  readonly plan: typeof planRepair | undefined;
  readonly report: (event: LifecycleEvent) => void;
}

/** The evidence about the peers, which is valid while no voter changes its state. */
interface Round {
  readonly voterStates: string;
  readonly startedMs: number;
  evidence: Evidence;
  isGathering: boolean;
  staleAtMs: number;
}

export class Rebuild {
  readonly #deps: RebuildDeps;
  readonly #damage: Damage;
  readonly #examination: Examination;
  /** Undefined if the log is damaged. */
  readonly #wal: OpenedWal | undefined;
  readonly #blocks: Set<DamagedBlock>;
  #survey: HistorySurvey = new Map();
  #round: Round | undefined;
  #isStopped = false;
  #nextSurveyMs = 0;
  /** A database that has been received and stored. It is installed once the plan lists its sender as a source. */
  #received: { readonly from: MemberId; readonly snapshot: Snapshot } | undefined;
  /** The peer that was last asked for its database, and when to ask again. */
  #request = { source: noMember, retryAtMs: 0, backoffMs: 0, isAccepted: false };

  constructor(damage: Damage, examination: Examination, deps: RebuildDeps) {
    const { directory } = deps;
    const { options } = directory;
    this.#deps = deps;
    this.#damage = damage;
    this.#examination = examination;
    this.#wal = damage.cause === 'log' ? undefined : examination.wal;
    this.#blocks = new Set(examination.values.damagedBlocks);
    if (!directory.startRepair(damage)) return;
    new SnapDirectory(options.disk, snapFolderIn(options), options.checksum, silentLogger).clean();
    if (this.#wal === undefined) directory.progress.update({ votes: false });
    directory.progress.advance('waiting', 'asking the other members');
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    const { directory, repairPeers, electionMs } = this.#deps;
    if (this.#nowMs < Math.max(this.#nextSurveyMs, directory.progress.notBeforeMs)) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    repairPeers.survey(this.#examination.mark, (survey) => {
      this.#nextSurveyMs = this.#nowMs + electionMs / 4;
      if (!this.#isStopped) this.#onSurvey(survey);
    });
  }

  /** Handles the snapshot message (with term 0) that announces a requested database. Ignores all other messages. */
  received({ type, term, from, snapshot }: Message): void {
    const isForRepair = type === messageType.snap && term === 0;
    if (!isForRepair || snapshot === undefined) return;
    this.#received = { from, snapshot };
    if (this.#round?.isGathering === false) this.#decide(this.#round);
  }

  stop(): void {
    this.#isStopped = true;
    this.#round = undefined;
  }

  get #nowMs(): number {
    return this.#deps.directory.options.nowMs();
  }

  #onSurvey(survey: HistorySurvey): void {
    this.#survey = survey;
    // A learner verifies nothing, and one that keeps reconnecting must not restart the gathering.
    const voters = this.#deps.repairPeers.members.filter(({ isLearner }) => !isLearner);
    const voterStates = voters.map(({ id }) => survey.get(id)?.state.kind).join();
    if (this.#round?.voterStates !== voterStates)
      this.#round = { voterStates, startedMs: this.#nowMs, evidence: {}, isGathering: false, staleAtMs: 0 };
    if (!this.#round.isGathering) this.#decide(this.#round);
  }

  #planInputs(): PlanInputs {
    const { identity, members } = this.#deps.repairPeers;
    return {
      own: identity.memberId,
      members,
      survey: this.#survey,
      logStartIndex: this.#wal?.snapshot.index,
      applied: this.#examination.values.applied,
      damagedBlockCount: this.#blocks.size,
      hashDiffers: this.#damage.cause === 'hash',
      ...this.#round?.evidence,
    };
  }

  #decide(round: Round): void {
    const { directory, report, plan: decide = planRepair } = this.#deps;
    const { values, mark } = this.#examination;
    const plan = decide(this.#planInputs());
    switch (plan.kind) {
      case 'rewriteBlocks':
        return this.#gather(round, (done, fetch) =>
          this.#rewrite(plan.peers, fetch, () => done({ hasTriedBlocks: true })),
        );
      case 'compareHashes':
        return this.#gather(round, (done) => this.#compareHashes(plan.peers, done));
      case 'compareRevisions':
        return this.#gather(round, (done, fetch) =>
          fanOut<MemberId, Agreement>(
            plan.peers,
            (id, onResult) => gatherAgreement(fetch, id, values, onResult),
            (agreements) => done({ agreements }),
          ),
        );
      case 'fetch':
        return this.#fetch(plan);
      case 'replay':
        return this.#replace({ log: undefined, losesEntries: false, isRedundant: false });
      case 'startOver': {
        // A log with term 0 would count as one that was never used.
        const hardState = { term: 1, vote: noMember, ...this.#wal?.hardState, commit: 0 };
        const log = { snapshot: undefined, entries: [], hardState };
        return this.#replace({ log, losesEntries: true, isRedundant: plan.isRedundant });
      }
      case 'conflict':
        return report({ kind: 'conflict', conflict: { error: plan.reason, mark } });
      case 'wait':
        if (this.#nowMs >= round.staleAtMs) this.#round = undefined;
        directory.progress.wait(plan.reason);
        return report({ kind: 'repairBlocked' });
    }
  }

  /** Runs `gather`, adds its evidence to the round, and decides again. Drops responses for a stale round. */
  #gather(round: Round, gather: (done: (found: Evidence) => void, fetch: FetchRevisions) => void): void {
    const { repairPeers, electionMs } = this.#deps;
    const fetch = revisionFetcher(repairPeers.connection, repairPeers.identity.clusterId);
    const done = (found: Evidence) => {
      if (round !== this.#round) return;
      round.evidence = { ...round.evidence, ...found };
      round.isGathering = false;
      round.staleAtMs = this.#nowMs + Math.max(electionMs, backoffFactor * (this.#nowMs - round.startedMs));
      this.#decide(round);
    };
    round.isGathering = true;
    gather(done, (id, range, onResult) => fetch(id, range, (found) => round === this.#round && onResult(found)));
  }

  #compareHashes(ids: readonly MemberId[], done: (found: Evidence) => void): void {
    const { repairPeers } = this.#deps;
    const startedMs = this.#nowMs;
    gatherHashes(repairPeers, this.#survey, { ids, mark: this.#examination.mark }, (hashes) => {
      repairPeers.hashTimeoutMs = Math.max(repairPeers.hashTimeoutMs, Math.ceil(4 * (this.#nowMs - startedMs)));
      done({ hashes });
    });
  }

  /** Rewrites the damaged blocks one by one. Calls `failed` if any could not be repaired. */
  #rewrite(peers: readonly MemberId[], fetch: FetchRevisions, failed: () => void): void {
    const { directory, report } = this.#deps;
    const untried = [...this.#blocks];
    const next = (): void => {
      if (this.#blocks.size === 0) {
        directory.blocksRewritten();
        directory.progress.advance('loading', 'the damaged blocks are rewritten; starting again');
        return report({ kind: 'rebuilt' });
      }
      const block = untried.shift();
      if (block === undefined) return failed();
      fanOut<MemberId, BlockCandidate | undefined>(
        peers,
        (id, onResult) => fetch(id, block.range, (found) => onResult(found && block.candidateFrom(found))),
        (candidates) => {
          const bytes = chooseBlock(this.#planInputs(), candidates);
          if (bytes !== undefined && block.rewrite(bytes)) this.#blocks.delete(block);
          next();
        },
      );
    };
    next();
  }

  #fetch({ sources, isRedundant }: Extract<RepairPlan, { kind: 'fetch' }>): void {
    const { directory, repairPeers, electionMs } = this.#deps;
    const { identity, connection } = repairPeers;
    if (this.#received && sources.includes(this.#received.from))
      return this.#install(this.#received.snapshot, isRedundant);
    const last = this.#request;
    const at = sources.indexOf(last.source);
    const keepsSource = at >= 0 && last.isAccepted;
    if (keepsSource && this.#nowMs < last.retryAtMs) return;
    if (directory.progress.status?.failure) this.#deps.report({ kind: 'repairBlocked' });
    if (this.#isStopped) return;
    const source = keepsSource ? last.source : (sources[(at + 1) % sources.length] ?? noMember);
    const backoffMs = keepsSource ? Math.min(2 * last.backoffMs, backoffMsMax) : electionMs;
    const request = { source, retryAtMs: this.#nowMs + backoffMs, backoffMs, isAccepted: true };
    this.#request = request;
    directory.freeQuarantine(isRedundant);
    directory.progress.advance('receiving', `receiving the database of member ${idToHex(source)}`);
    const body = utf8(idToHex(identity.memberId));
    const headers = { 'Content-Length': String(body.length), 'X-Etcd-Cluster-ID': idToHex(identity.clusterId) };
    const post = { method: 'POST', path: repairPath, headers, body, timeoutMs: backoffMsMax } as const;
    connection.request(source, post, (response) => {
      request.isAccepted = response?.status === 202;
    });
  }

  #install(snapshot: Snapshot, isRedundant: boolean): void {
    const wal = this.#examination.readLogAfter(snapshot.metadata.index);
    const log = 'cause' in wal ? undefined : logAfter(wal, snapshot);
    if (log !== undefined) return this.#replace({ log, losesEntries: false, isRedundant });
    this.#received = undefined;
    this.#deps.report({ kind: 'repairBlocked' });
  }

  #replace(replacement: Replacement): void {
    const { damage } = this.#examination;
    const round = this.#round;
    if (damage?.isReadError !== true || round === undefined) return this.#replaceNow(replacement);
    // Read the files once more before replacing them. The read errors may have come from an outage of shared storage
    // that halted the other members too. If it has ended since, we would be giving up intact files.
    round.isGathering = true;
    examine(this.#deps, this.#damage, (again) => {
      round.isGathering = false;
      if (round !== this.#round) return;
      if (again.damage?.cause === damage.cause) this.#replaceNow(replacement);
      else this.#deps.report({ kind: 'disproven' });
    });
  }

  #replaceNow(replacement: Replacement): void {
    const { directory, files, repairPeers, report } = this.#deps;
    directory.freeQuarantine(replacement.isRedundant);
    const freeBytes = files.freeBytes();
    if (freeBytes < replacementBytes) {
      directory.progress.recordFailure(noSpaceFailure, freeBytes);
      return report({ kind: 'repairBlocked' });
    }
    // Forget the received database only now. If we forgot it on a full disk and asked for another, the second might
    // never fit beside the first.
    this.#received = undefined;
    directory.progress.clearFailure();
    directory.recordMembers(repairPeers.members);
    directory.replace(replacement);
    directory.progress.advance('loading', 'the damaged files are set aside; starting again');
    report({ kind: 'rebuilt' });
  }
}

/**
 * Returns the log to keep after a peer's snapshot. As in thesis 5.1, later entries stay if the log matches the
 * snapshot. Returns undefined if the snapshot predates the log, or contradicts a committed entry.
 */
export function logAfter(
  wal: Pick<OpenedWal, 'snapshot' | 'entries' | 'hardState'>,
  snapshot: Snapshot,
): NewLog | undefined {
  const { index, term } = snapshot.metadata;
  const covered = index - wal.snapshot.index;
  const agrees = (covered === 0 ? wal.snapshot : wal.entries[covered - 1])?.term === term;
  const contradictsCommitted = !agrees && index <= wal.hardState.commit;
  if (covered < 0 || contradictsCommitted) return undefined;
  const termAndVote = term > wal.hardState.term ? { term, vote: noMember } : wal.hardState;
  const hardState = { ...termAndVote, commit: Math.max(wal.hardState.commit, index) };
  return { snapshot, entries: agrees ? wal.entries.slice(covered) : [], hardState };
}
