/**
 * The part of a repair in which raft does not run. The member surveys its peers again and again, and does what
 * `planRepair` says: it gathers more evidence, changes its files, or waits.
 */

import { utf8 } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import { type Logger, silentLogger } from '../../base/logger.js';
import { type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import type { OpenWal } from '../../wire/wal/open.js';
import { SnapDirectory } from '../../wire/wal/snap-directory.js';
import type { RepairDirectory, Replacement } from '../damage/directory.js';
import { type NewLog, snapFolderIn } from '../damage/replacement.js';
import { type Damage, noSpaceFailure } from '../damage/status.js';
import type { LifecycleEvent } from '../lifecycle/lifecycle.js';
import { askEach } from '../ports/peers.js';
import type { Contacts } from './contacts.js';
import { gatherAgreement, gatherHashes } from './evidence.js';
import { type Candidate, type DamagedBlock, type Examination, examine, type StoppedFiles } from './examination.js';
import { type Agreement, chooseBlock, type Evidence, type Plan, planRepair, type Situation } from './plan.js';
import { type AskRevisions, revisionsFrom } from './revisions.js';
import { repairPath, type Survey } from './survey.js';

/** The pause before a database is requested again doubles up to this. A peer ignores the request while it is sending. */
const requestMsMax = 30_000;
/** For the record of the repair, the folders of the damaged files, and an empty log. */
const replacementBytes = 64 << 10;
/** Evidence that has led nowhere is gathered again after this many times as long as it took. */
const restFactor = 4;

export interface RebuildParts {
  readonly directory: RepairDirectory;
  readonly files: StoppedFiles;
  readonly contacts: Contacts;
  readonly log: Logger;
  readonly electionMs: number;
  readonly plan: typeof planRepair | undefined;
  readonly report: (event: LifecycleEvent) => void;
}

/** What is known of the peers for as long as the same voters run. */
interface Round {
  readonly peers: string;
  readonly beganMs: number;
  evidence: Evidence;
  isGathering: boolean;
  staleAtMs: number;
}

export class Rebuild {
  readonly #parts: RebuildParts;
  readonly #damage: Damage;
  readonly #examination: Examination;
  /** Undefined if the log is damaged. */
  readonly #wal: OpenWal | undefined;
  readonly #blocks: Set<DamagedBlock>;
  #survey: Survey = new Map();
  #round: Round | undefined;
  #isOver = false;
  #nextSurveyMs = 0;
  /** A database that is on the disk. It is installed once the plan names its sender. */
  #arrived: { readonly from: MemberId; readonly snapshot: Snapshot } | undefined;
  /** The peer that was last asked for its database, and when to ask again. */
  #request = { source: noMember, againMs: 0, pauseMs: 0, isAccepted: false };

  constructor(damage: Damage, examination: Examination, parts: RebuildParts) {
    const { directory } = parts;
    const { options } = directory;
    this.#parts = parts;
    this.#damage = damage;
    this.#examination = examination;
    this.#wal = damage.cause === 'log' ? undefined : examination.wal;
    this.#blocks = new Set(examination.values.damagedBlocks);
    if (!directory.begin(damage)) return;
    new SnapDirectory(options.disk, snapFolderIn(options), options.checksum, silentLogger).clean();
    if (this.#wal === undefined) directory.progress.update({ votes: false });
    directory.progress.advance('waiting', 'asking the other members');
  }

  /** Called once per heartbeat interval. */
  tick(): void {
    const { directory, contacts, electionMs } = this.#parts;
    if (this.#nowMs < Math.max(this.#nextSurveyMs, directory.progress.notBeforeMs)) return;
    this.#nextSurveyMs = Number.POSITIVE_INFINITY;
    contacts.survey(this.#examination.mark, (survey) => {
      this.#nextSurveyMs = this.#nowMs + electionMs / 4;
      if (!this.#isOver) this.#surveyed(survey);
    });
  }

  /** Takes the snapshot message of a requested database, which has no term. All other messages are ignored. */
  received({ type, term, from, snapshot }: Message): void {
    if (type !== messageType.snap || term !== 0 || snapshot === undefined) return;
    this.#arrived = { from, snapshot };
    if (this.#round?.isGathering === false) this.#decide(this.#round);
  }

  /** Does nothing more from now on. */
  stop(): void {
    this.#isOver = true;
    this.#round = undefined;
  }

  get #nowMs(): number {
    return this.#parts.directory.options.nowMs();
  }

  #surveyed(survey: Survey): void {
    this.#survey = survey;
    // A learner vouches for nothing, and one that comes and goes must not restart the gathering.
    const voters = this.#parts.contacts.members.filter(({ isLearner }) => !isLearner);
    const peers = voters.map(({ id }) => survey.get(id)?.state.kind).join();
    if (this.#round?.peers !== peers)
      this.#round = { peers, beganMs: this.#nowMs, evidence: {}, isGathering: false, staleAtMs: 0 };
    if (!this.#round.isGathering) this.#decide(this.#round);
  }

  #situation(): Situation {
    const { own, members } = this.#parts.contacts;
    return {
      own: own.memberId,
      members,
      survey: this.#survey,
      logStart: this.#wal?.snapshot.index,
      applied: this.#examination.values.applied,
      damagedBlocks: this.#blocks.size,
      differs: this.#damage.cause === 'hash',
      ...this.#round?.evidence,
    };
  }

  #decide(round: Round): void {
    const { directory, report, plan: decide = planRepair } = this.#parts;
    const { values, mark } = this.#examination;
    const plan = decide(this.#situation());
    switch (plan.kind) {
      case 'rewriteBlocks':
        return this.#gather(round, (done, ask) => this.#rewrite(plan.peers, ask, () => done({ hasTriedBlocks: true })));
      case 'compareHashes':
        return this.#gather(round, (done) => this.#compareHashes(plan.peers, done));
      case 'compareRevisions':
        return this.#gather(round, (done, ask) =>
          askEach<MemberId, Agreement>(
            plan.peers,
            (id, answered) => gatherAgreement(ask, id, values, answered),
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
        return report({ kind: 'conflict', conflict: { error: plan.why, mark } });
      case 'wait':
        if (this.#nowMs >= round.staleAtMs) this.#round = undefined;
        directory.progress.wait(plan.why);
        return report({ kind: 'unhelped' });
    }
  }

  /** Answers that arrive after the round are dropped. */
  #gather(round: Round, gather: (done: (found: Evidence) => void, ask: AskRevisions) => void): void {
    const { contacts, electionMs } = this.#parts;
    const ask = revisionsFrom(contacts.connection, contacts.own.clusterId);
    const done = (found: Evidence) => {
      if (round !== this.#round) return;
      round.evidence = { ...round.evidence, ...found };
      round.isGathering = false;
      round.staleAtMs = this.#nowMs + Math.max(electionMs, restFactor * (this.#nowMs - round.beganMs));
      this.#decide(round);
    };
    round.isGathering = true;
    gather(done, (id, range, answered) => ask(id, range, (found) => round === this.#round && answered(found)));
  }

  #compareHashes(ids: readonly MemberId[], done: (found: Evidence) => void): void {
    const { contacts } = this.#parts;
    const beganMs = this.#nowMs;
    gatherHashes(contacts, this.#survey, { ids, mark: this.#examination.mark }, (hashes) => {
      contacts.hashTimeoutMs = Math.max(contacts.hashTimeoutMs, Math.ceil(4 * (this.#nowMs - beganMs)));
      done({ hashes });
    });
  }

  /** Tries one block after the other. Calls `failed` if some are left. */
  #rewrite(peers: readonly MemberId[], ask: AskRevisions, failed: () => void): void {
    const { directory, report } = this.#parts;
    const untried = [...this.#blocks];
    const next = (): void => {
      if (this.#blocks.size === 0) {
        directory.rewritten();
        directory.progress.advance('loading', 'the damaged blocks are rewritten; starting again');
        return report({ kind: 'rebuilt' });
      }
      const block = untried.shift();
      if (block === undefined) return failed();
      askEach<MemberId, Candidate | undefined>(
        peers,
        (id, answered) => ask(id, block.range, (found) => answered(found && block.candidateFrom(found))),
        (candidates) => {
          const bytes = chooseBlock(this.#situation(), candidates);
          if (bytes !== undefined && block.rewrite(bytes)) this.#blocks.delete(block);
          next();
        },
      );
    };
    next();
  }

  #fetch({ sources, isRedundant }: Extract<Plan, { kind: 'fetch' }>): void {
    const { directory, contacts, electionMs } = this.#parts;
    const { own, connection } = contacts;
    if (this.#arrived && sources.includes(this.#arrived.from))
      return this.#install(this.#arrived.snapshot, isRedundant);
    const last = this.#request;
    const at = sources.indexOf(last.source);
    const stays = at >= 0 && last.isAccepted;
    if (stays && this.#nowMs < last.againMs) return;
    if (directory.progress.status?.failure) this.#parts.report({ kind: 'unhelped' });
    if (this.#isOver) return;
    const source = stays ? last.source : (sources[(at + 1) % sources.length] ?? noMember);
    const pauseMs = stays ? Math.min(2 * last.pauseMs, requestMsMax) : electionMs;
    const request = { source, againMs: this.#nowMs + pauseMs, pauseMs, isAccepted: true };
    this.#request = request;
    directory.makeRoom(isRedundant);
    directory.progress.advance('receiving', `receiving the database of member ${idToHex(source)}`);
    const body = utf8(idToHex(own.memberId));
    const headers = { 'Content-Length': String(body.length), 'X-Etcd-Cluster-ID': idToHex(own.clusterId) };
    const asked = { method: 'POST', path: repairPath, headers, body, timeoutMs: requestMsMax } as const;
    connection.ask(source, asked, (answer) => {
      request.isAccepted = answer?.status === 202;
    });
  }

  #install(snapshot: Snapshot, isRedundant: boolean): void {
    const wal = this.#examination.readLogAfter(snapshot.metadata.index);
    const log = 'cause' in wal ? undefined : logAfter(wal, snapshot);
    if (log !== undefined) return this.#replace({ log, losesEntries: false, isRedundant });
    this.#arrived = undefined;
    this.#parts.report({ kind: 'unhelped' });
  }

  #replace(replacement: Replacement): void {
    const { damage } = this.#examination;
    const round = this.#round;
    if (damage?.isReadError !== true || round === undefined) return this.#replaceNow(replacement);
    // The peers may be back because an outage of shared storage has ended.
    round.isGathering = true;
    examine(this.#parts, this.#damage, (again) => {
      round.isGathering = false;
      if (round !== this.#round) return;
      if (again.damage?.cause === damage.cause) this.#replaceNow(replacement);
      else this.#parts.report({ kind: 'disproven' });
    });
  }

  #replaceNow(replacement: Replacement): void {
    const { directory, files, contacts, report } = this.#parts;
    directory.makeRoom(replacement.isRedundant);
    const freeBytes = files.freeBytes();
    if (freeBytes < replacementBytes) {
      directory.progress.blocked(noSpaceFailure, freeBytes);
      return report({ kind: 'unhelped' });
    }
    // Until here, a database that has arrived is kept for the next attempt, because another may not fit beside it.
    this.#arrived = undefined;
    directory.progress.unblocked();
    directory.recordMembers(contacts.members);
    directory.replace(replacement);
    directory.progress.advance('loading', 'the damaged files are set aside; starting again');
    report({ kind: 'rebuilt' });
  }
}

/**
 * The log that continues a peer's snapshot, by the rule for a snapshot from a leader (thesis 5.1): later entries stay if
 * the log agrees with the snapshot. Returns undefined if the snapshot does not reach the log, or contradicts a committed
 * entry.
 */
export function logAfter(
  wal: Pick<OpenWal, 'snapshot' | 'entries' | 'hardState'>,
  snapshot: Snapshot,
): NewLog | undefined {
  const { index, term } = snapshot.metadata;
  const covered = index - wal.snapshot.index;
  const agrees = (covered === 0 ? wal.snapshot : wal.entries[covered - 1])?.term === term;
  if (covered < 0 || (!agrees && index <= wal.hardState.commit)) return undefined;
  const voted = term > wal.hardState.term ? { term, vote: noMember } : wal.hardState;
  const hardState = { ...voted, commit: Math.max(wal.hardState.commit, index) };
  return { snapshot, entries: agrees ? wal.entries.slice(covered) : [], hardState };
}
