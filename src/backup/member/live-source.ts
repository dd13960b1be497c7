/** Serves the uploader thread's calls from the running member. This is the only backup work on the main thread. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { MemberId } from '../../base/ids.js';
import { AlarmType } from '../../gen/etcdserverpb/rpc_pb.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import type { ClockReading } from '../../member/time/clock-reading.js';
import type { ClockStatus } from '../../member/time/peer-clocks.js';
import { isOnlyOnOthers } from '../../v2/marker-leases.js';
import { BackupError } from '../errors.js';
import { fingerprintOf } from '../fingerprint.js';
import type { BackedUpMember } from './backed-up-member.js';
import { readClocks } from './clocks.js';
import { parseCommonFields, parsePeerStatus } from './peer-status.js';
import type { MaintenanceInputs, MemberSource, PeerStatus, PeerSurvey, Position } from './source.js';
import { Timeline } from './timeline.js';

/** The longest time between peer surveys, in case the uploader is blocked or has a long interval. */
const surveyEveryMs = 2500;
/** Slice sizes, each less than a millisecond of work. */
const planBytes = 1 << 20;
const pieceBytes = 256 << 10;

export class LiveSource implements MemberSource {
  readonly timeline = new Timeline();
  /** The peers' status at the last survey. */
  peers: readonly PeerStatus[] = [];
  readonly #deps: BackedUpMember;
  readonly #beginTurn: () => void;
  #recordedIndex = -1;
  #recordedRevision = 0;
  #lastSurveyMs = 0;
  #dump: DatabaseDump | undefined;
  #isStopping = false;

  constructor(deps: BackedUpMember, beginTurn: () => void) {
    this.#deps = deps;
    this.#beginTurn = beginTurn;
    deps.confirmingRead.listeners.add((began) => this.#onReadConfirmed(began));
  }

  /** Adds the applied index to the timeline. Called at the end of each turn, before its responses are sent. */
  readonly mark = (): void => {
    const { member, mode } = this.#deps;
    if (member.applied === this.#recordedIndex || mode.current !== 'running') return;
    this.#recordedIndex = member.applied;
    this.#recordedRevision = member.revision;
    this.timeline.onApplied(member.applied, member.revision, readClocks());
  };

  /** Confirms the timeline with a linearizable read. Runs here, because a hung store may block the uploader thread. */
  tick(): void {
    if (this.#unusableReason !== undefined) return;
    if (performance.now() - this.#lastSurveyMs >= surveyEveryMs) void this.survey();
    this.#deps.confirmingRead.refresh();
    this.#beginTurn();
  }

  get clock(): ClockStatus {
    return this.#deps.clockCheck.status;
  }

  /** The index of the latest snapshot request to any member, or 0 if this member has not applied that index yet. */
  get wantedIndex(): number {
    const index = this.#deps.counters.backup.wantedIndex;
    return index <= this.#recordedIndex ? index : 0;
  }

  async position(waitMs: number): Promise<Position> {
    const sentMs = Date.now();
    this.#requireUsable();
    const isConfirmed = await this.#awaitReadIndex(waitMs);
    this.#requireUsable();
    this.mark();
    const term = this.#deps.storage.term(this.#recordedIndex);
    if (typeof term !== 'number') throw new BackupError(receivingText);
    const mark = { index: this.#recordedIndex, revision: this.#recordedRevision, timeMs: this.clock.latestMs };
    if (this.#deps.clockCheck.isOnlyVoter) this.timeline.onClockChecked(mark.index, this.clock.isTrusted);
    // Wait only for the first response, because another member may hang.
    else
      await new Promise<void>((onResponse) => void Promise.all(this.#queryPeers(onResponse)).then(() => onResponse()));
    return { ...mark, term, marks: this.timeline.copy(readClocks()), confirmedMs: isConfirmed ? sentMs : 0 };
  }

  async survey(): Promise<PeerSurvey> {
    this.#lastSurveyMs = performance.now();
    this.peers = (await Promise.all(this.#queryPeers(() => {}))).filter((status) => status !== undefined);
    const { backup } = this.#deps.counters;
    backup.suspectIndex = Math.max(backup.suspectIndex, ...this.peers.map(({ suspectIndex }) => suspectIndex));
    return { peers: this.peers, recordsTimes: this.timeline.isRecording(readClocks()) };
  }

  #queryPeers(onResponse: () => void): Promise<PeerStatus | undefined>[] {
    const { members, peers } = this.#deps;
    const connected = members.list().filter(({ id }) => peers.activeSinceMs(id) !== undefined);
    return connected.map(({ id }) => this.#queryPeer(id, onResponse));
  }

  #queryPeer(id: MemberId, onResponse: () => void): Promise<PeerStatus | undefined> {
    const index = this.#recordedIndex;
    return new Promise((resolve) =>
      this.#deps.clockCheck.query(id, (response, isCompared) => {
        if (isCompared) {
          this.timeline.onClockChecked(index, this.clock.isTrusted);
          onResponse();
        }
        const { wantedIndex, snapshotRequests } = parseCommonFields(response);
        const { backup } = this.#deps.counters;
        backup.wantedIndex = Math.max(backup.wantedIndex, wantedIndex);
        backup.snapshotRequests = Math.max(backup.snapshotRequests, snapshotRequests);
        resolve(parsePeerStatus(id, response));
      }),
    );
  }

  async maintenanceInputs(): Promise<MaintenanceInputs> {
    return {
      suspectIndex: this.#deps.counters.backup.suspectIndex,
      wantedIndex: this.wantedIndex,
      clock: this.clock,
    };
  }

  async openSnapshot() {
    this.#closeDump();
    const { dump, timeMs } = await this.#betweenEntries(() => {
      this.#dump = this.#deps.beginDump();
      return { dump: this.#requireDump(), timeMs: this.clock.latestMs };
    });
    dump.onAborted(() => this.#closeDump());
    while (!this.#requireDump().plan(planBytes)) await nextTurn();
    return { index: dump.index, revision: dump.revision, timeMs, sizeBytes: dump.sizeBytes };
  }

  async readSnapshot(): Promise<Uint8Array | undefined> {
    // Copy into a separate buffer, which is transferred to the worker.
    return this.#requireDump().next(pieceBytes)?.slice();
  }

  async closeSnapshot(): Promise<void> {
    this.#closeDump();
  }

  fingerprint() {
    const { member, boundary, store } = this.#deps;
    return this.#betweenEntries(async () => {
      const mark = { index: member.applied, revision: member.revision, timeMs: this.clock.latestMs };
      const { resets } = store;
      const fingerprint = await fingerprintOf(this.#deps, () => {
        this.#requireRunning();
        if (store.resets !== resets) throw new BackupError(receivingText);
      }).catch((cause: unknown) => {
        // The hash reads all values, so it may be the first to find damage.
        boundary.handleError(cause);
        throw new BackupError(haltedText);
      });
      return { ...mark, fingerprint };
    });
  }

  /** Called before the store closes. Afterwards, only the position and the peers can be queried. */
  stop(): void {
    this.#isStopping = true;
    this.#closeDump();
  }

  #awaitReadIndex(waitMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, waitMs, false).unref();
      this.#deps.confirmingRead.read((isConfirmed) => {
        clearTimeout(timer);
        resolve(isConfirmed);
      });
      this.#beginTurn();
    });
  }

  #onReadConfirmed(began: ClockReading): void {
    if (this.#unusableReason !== undefined) return;
    this.mark();
    if (this.#recordedIndex === this.#deps.member.applied)
      this.timeline.onReadConfirmed(began.monotonicMs, readClocks(), this.clock.isTrusted);
  }

  /** Calls `act` when no entry is partly applied. */
  async #betweenEntries<T>(act: () => T | Promise<T>): Promise<T> {
    const attempt = async () => {
      this.#requireRunning();
      return act();
    };
    this.#requireRunning();
    return new Promise((resolve) => this.#deps.betweenEntries.run(() => resolve(attempt())));
  }

  #requireRunning(): void {
    if (this.#isStopping) throw new BackupError('the member is stopping');
    this.#requireUsable();
  }

  #requireUsable(): void {
    const reason = this.#unusableReason;
    if (reason !== undefined) throw new BackupError(reason);
  }

  /** Why the member's data must not be backed up now. */
  get #unusableReason(): string | undefined {
    const { alarms, member, mode } = this.#deps;
    if (mode.current === 'halted') return haltedText;
    if (mode.current === 'restoring') return receivingText;
    if (this.#lacksV2) return 'this member lacks the v2 store that others have, so its data is not backed up';
    const isCorrupt = alarms.list(AlarmType.CORRUPT).some(({ memberId }) => memberId === member.memberId);
    return isCorrupt ? 'this member has a CORRUPT alarm, so its data is not backed up' : undefined;
  }

  /** Whether this member lost the v2 store while a peer still has it. If all lost it, backups continue without it. */
  get #lacksV2(): boolean {
    return isOnlyOnOthers(this.#deps, this.#deps.member.memberId);
  }

  #requireDump(): DatabaseDump {
    if (this.#dump !== undefined) return this.#dump;
    this.#requireRunning();
    throw new BackupError('the snapshot was aborted to free disk space');
  }

  #closeDump(): void {
    this.#dump?.close();
    this.#dump = undefined;
  }
}

const receivingText = 'this member is receiving a snapshot from the leader';
const haltedText = 'this member has halted, for a repair or to exit';
