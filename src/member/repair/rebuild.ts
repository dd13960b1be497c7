/**
 * The part of a repair in which raft does not run: the member asks its peers until one of them can help, and then
 * replaces its files. Afterwards, it is started as usual.
 *
 *     survey -> plan -+-> fetch: a peer sends its database -> new log with the same entries -+-> `done`
 *        ^            +-> replay, or start over with an empty log ---------------------------+
 *        +-- wait ----+-> refuse
 */
import { utf8 } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { silentLogger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import { type Message, messageType, type Snapshot } from '../../wire/raftpb/types.js';
import { DiskFailure } from '../../wire/wal/disk.js';
import { type OpenWal, openWalAt } from '../../wire/wal/open.js';
import { SnapDirectory } from '../../wire/wal/snap-directory.js';
import type { Peers } from '../peers.js';
import type { RepairDirectory } from './directory.js';
import type { StoredIdentity } from './identity-file.js';
import { type Plan, planRepair } from './plan.js';
import { type MemberFiles, type NewLog, snapFolderIn } from './replacement.js';
import { noSpaceFailure } from './status.js';
import { askPeer, type PeerState, type RepairReport, repairPath, type Surveyed } from './survey.js';

/** A reason to refuse must last for this many election timeouts. Meanwhile, other damaged members learn of it too. */
const refusalElections = 5;
/** The pause before a database is requested again doubles up to this. A peer ignores the request while it is sending. */
const requestMsMax = 30_000;
const reminderMs = 30_000;
/** For the record of the repair, the folders of the damaged files, and an empty log. */
const replacementBytes = 64 << 10;

export interface RebuildParts {
  readonly directory: RepairDirectory;
  readonly peers: Peers;
  readonly log: Logger;
  readonly electionMs: number;
  /** The free disk space. By default, there is enough. */
  freeBytes?(): number;
  /** The files are replaced, and the member can start. With a `refusal`, it cannot be repaired, and none was replaced. */
  done(refusal: string | undefined): void;
}

export class Rebuild {
  readonly #parts: RebuildParts;
  readonly #own: StoredIdentity;
  /** Undefined if the log is damaged. */
  readonly #wal: OpenWal | undefined;
  #members: readonly Member[] = [];
  readonly #contacted = new Map<MemberId, string>();
  readonly #states = new Map<MemberId, PeerState>();
  #isAsking = false;
  #isOver = false;
  #nextSurveyMs = 0;
  #refusingSinceMs: number | undefined;
  #remindedMs: number;
  /** The peer that was last asked for its database, and when to ask again. */
  #request = { source: noMember, againMs: 0, pauseMs: 0, isAccepted: false };

  constructor(parts: RebuildParts) {
    const { identity, progress, options } = parts.directory;
    check(identity !== undefined && progress.isActive, 'a repair has begun');
    this.#parts = parts;
    this.#own = identity;
    this.#remindedMs = options.nowMs();
    this.#wal = progress.status?.cause === 'log' ? undefined : readLog(options);
    if (this.#wal === undefined) progress.update({ votes: false });
    progress.advance('waiting', 'asking the other members');
    this.#contact(identity.members);
  }

  /** Called at the beginning, and once per heartbeat interval. */
  tick(): void {
    const { directory, peers, electionMs } = this.#parts;
    const nowMs = directory.options.nowMs();
    if (this.#isOver || this.#isAsking || nowMs < Math.max(this.#nextSurveyMs, directory.progress.notBeforeMs)) return;
    const others = this.#members.filter(({ id }) => id !== this.#own.memberId);
    const answers = new Map<MemberId, Surveyed>();
    this.#isAsking = true;
    for (const { id } of others) {
      askPeer({ peers, own: this.#own, timeoutMs: Math.max(electionMs, 1000) }, id, (found) => {
        answers.set(id, found);
        if (answers.size === others.length) this.#surveyed(answers);
      });
    }
  }

  /** Takes the snapshot message of a database that is durable. All other messages are ignored. */
  received({ type, snapshot }: Message): void {
    if (this.#isOver || type !== messageType.snap || snapshot === undefined || this.#wal === undefined) return;
    const log = this.#request.source === noMember ? undefined : logAfter(this.#wal, snapshot);
    if (log !== undefined) this.#replace(log, false);
  }

  removedByPeer(): void {
    this.#end('the member has been permanently removed from the cluster');
  }

  /** Does nothing more from now on. */
  stop(): void {
    this.#isOver = true;
  }

  #surveyed(answers: ReadonlyMap<MemberId, Surveyed>): void {
    const { directory, electionMs } = this.#parts;
    this.#isAsking = false;
    if (this.#isOver) return;
    this.#nextSurveyMs = directory.options.nowMs() + electionMs / 4;
    for (const [id, { state }] of answers) {
      // A damaged member that has gone silent has probably refused to start.
      if (state.kind !== 'silent' || this.#states.get(id)?.kind !== 'damaged') this.#states.set(id, state);
    }
    this.#contact(newestMembers(answers.values(), this.#own.memberId) ?? this.#members);
    const mayReplay = directory.progress.status?.cause !== 'hash';
    const logStart = this.#wal?.snapshot.index;
    this.#follow(
      planRepair({ own: this.#own.memberId, members: this.#members, states: this.#states, logStart, mayReplay }),
    );
  }

  #follow(plan: Plan): void {
    const { directory, electionMs } = this.#parts;
    const nowMs = directory.options.nowMs();
    this.#refusingSinceMs = plan.kind === 'refuse' ? (this.#refusingSinceMs ?? nowMs) : undefined;
    switch (plan.kind) {
      case 'fetch':
        return this.#fetch(plan.sources, nowMs);
      case 'replay':
        return this.#replace(undefined, false);
      case 'startOver': {
        // A log with term 0 would count as one that was never used.
        const hardState = { term: 1, vote: noMember, ...this.#wal?.hardState, commit: 0 };
        return this.#replace({ snapshot: undefined, entries: [], hardState }, true);
      }
      case 'wait':
        return this.#wait(plan.why, nowMs);
      case 'refuse':
        if (nowMs - (this.#refusingSinceMs ?? nowMs) < refusalElections * electionMs) this.#wait(plan.why, nowMs);
        else this.#end(plan.why);
    }
  }

  #wait(why: string, nowMs: number): void {
    const { directory, log } = this.#parts;
    directory.progress.advance('waiting', why);
    if (nowMs - this.#remindedMs < reminderMs) return;
    this.#remindedMs = nowMs;
    const { path, error } = directory.progress.status ?? {};
    log.warn('this member is damaged, and no peer can repair it yet', {
      path,
      error,
      detail: why,
      'what-to-do': 'start the other members; if they are lost, see docs/how-to/recovery.md',
    });
  }

  #fetch(sources: readonly MemberId[], nowMs: number): void {
    const { directory, peers, electionMs } = this.#parts;
    const last = this.#request;
    const at = sources.indexOf(last.source);
    const stays = at >= 0 && last.isAccepted;
    if (stays && nowMs < last.againMs) return;
    const source = stays ? last.source : (sources[(at + 1) % sources.length] ?? noMember);
    const pauseMs = stays ? Math.min(2 * last.pauseMs, requestMsMax) : electionMs;
    const request = { source, againMs: nowMs + pauseMs, pauseMs, isAccepted: true };
    this.#request = request;
    directory.makeRoom();
    directory.progress.advance('receiving', `receiving the database of member ${idToHex(source)}`);
    const body = utf8(idToHex(this.#own.memberId));
    const headers = { 'Content-Length': String(body.length), 'X-Etcd-Cluster-ID': idToHex(this.#own.clusterId) };
    peers.ask(source, { method: 'POST', path: repairPath, headers, body, timeoutMs: requestMsMax }, (answer) => {
      request.isAccepted = answer?.status === 202;
    });
  }

  #replace(log: NewLog | undefined, losesEntries: boolean): void {
    const { directory } = this.#parts;
    directory.makeRoom();
    const freeBytes = this.#parts.freeBytes?.() ?? Number.POSITIVE_INFINITY;
    if (freeBytes < replacementBytes) return directory.progress.blocked(noSpaceFailure, freeBytes);
    directory.progress.unblocked();
    directory.recordMembers(this.#members);
    directory.replace(log, losesEntries);
    directory.progress.advance('loading', 'the damaged files are set aside; starting again');
    this.#end(undefined);
  }

  #end(refusal: string | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#parts.done(refusal);
  }

  #contact(members: readonly Member[]): void {
    const { peers } = this.#parts;
    this.#members = members;
    for (const { id, peerUrls } of members) {
      const before = this.#contacted.get(id);
      if (id === this.#own.memberId || before === peerUrls.join()) continue;
      this.#contacted.set(id, peerUrls.join());
      if (before === undefined) peers.add(id, peerUrls);
      else peers.update(id, peerUrls);
    }
  }
}

/** What a member says about itself while raft does not run. */
export function stoppedReport({ identity, progress }: RepairDirectory): RepairReport {
  check(identity !== undefined, 'a repair has begun');
  const { memberId, clusterId } = identity;
  const raft = { applied: 0, hasLeader: false, isLeader: false, members: [] };
  return { memberId, clusterId, enabled: true, ...raft, repair: progress.status };
}

function readLog(files: MemberFiles): OpenWal | undefined {
  const { disk, checksum, logFolder: directory, segmentBytes } = files;
  try {
    const snaps = new SnapDirectory(disk, snapFolderIn(files), checksum, silentLogger);
    snaps.clean();
    const newest = snaps.newest()?.metadata;
    const opening = openWalAt({ disk, directory, checksum, applied: 0, ...(segmentBytes && { segmentBytes }) }, newest);
    return opening.ok && opening.wal.hardState.term > 0 ? opening.wal : undefined;
  } catch (cause) {
    if (isUnreadable(cause)) return undefined;
    throw cause;
  }
}

/** A bad sector is damage, too. */
export const isUnreadable = (cause: unknown): cause is DiskFailure =>
  cause instanceof DiskFailure && cause.code === 'EIO' && cause.message.endsWith('read');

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

/** The list of the peer that has applied most. A list without this member, or without another one, is of no use. */
function newestMembers(answers: Iterable<Surveyed>, own: MemberId): readonly Member[] | undefined {
  const appliedOf = ({ state }: Surveyed) => (state.kind === 'intact' ? state.applied : 0);
  const usable = [...answers].filter(({ members = [] }) => members.length > 1 && members.some(({ id }) => id === own));
  return usable.sort((a, b) => appliedOf(b) - appliedOf(a))[0]?.members;
}
