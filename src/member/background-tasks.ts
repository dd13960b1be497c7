/**
 * The background tasks of a member. Each member publishes itself and raises its own alarms. The leader also sets the
 * cluster's version, revokes expired leases and compacts history. All of this goes through raft, like a client's
 * requests.
 */

import type { AlarmStore } from '../apply/alarm-store.js';
import { type MemberId, noMember } from '../base/ids.js';
import { printBytes } from '../base/text/go-text.js';
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from '../gen/etcdserverpb/rpc_pb.js';
import type { Deadlines } from '../lease/deadlines.js';
import type { LiveSettings } from './config/live-settings.js';
import type { MemberOptions } from './config/options.js';
import { ElectionAdvance, type ElectionAdvanceDeps } from './leadership/election-advance.js';
import type { LeaderTransfer } from './leadership/leader-transfer.js';
import { StalledLeader, type StalledLeaderDeps } from './leadership/stalled-leader.js';
import type { LeaseTasks } from './leases/lease-tasks.js';
import type { V2Tasks } from './leases/v2-tasks.js';
import type { MemberListener } from './local/local-member.js';
import type { LogWriter } from './log/log-writer.js';
import { ClusterVersionMonitor } from './membership/cluster-version.js';
import { Publication, type PublicationDeps } from './membership/publication.js';
import { ReadReplica, type ReadReplicaDeps } from './membership/read-replica.js';
import { RemovedAlarms, type RemovedAlarmsDeps } from './membership/removed-alarms.js';
import type { VersionDeps } from './membership/server-versions.js';
import { proposeAlarm } from './ports/internal-requests.js';
import { PreferredLeader, type PreferredLeaderDeps } from './preferred-leader.js';
import type { Restorer } from './snapshot/restorer.js';
import { type AutoCompactionDeps, AutoCompactionTask } from './state/auto-compaction.js';

const quotaWarningIntervalMs = 60_000;

/** The dependencies of this class and of the tasks that it creates. */
export type BackgroundTaskDeps = Omit<PreferredLeaderDeps & ElectionAdvanceDeps, 'peers'> &
  Omit<PublicationDeps, 'mayStart'> &
  AutoCompactionDeps &
  ReadReplicaDeps &
  StalledLeaderDeps &
  RemovedAlarmsDeps &
  VersionDeps & {
    readonly logWriter: Pick<LogWriter, 'storedTerm'>;
    readonly restorer: Pick<Restorer, 'addListener'>;
    readonly deadlines: Pick<Deadlines, 'promote' | 'demote'>;
    readonly leases: Pick<LeaseTasks, 'leadership'>;
    readonly alarms: Pick<AlarmStore, 'noSpace'>;
    readonly transfer: Pick<LeaderTransfer, 'tick'>;
    readonly v2: V2Tasks;
    readonly liveSettings: Pick<LiveSettings, 'autoCompaction'>;
  };

export class BackgroundTasks implements MemberListener {
  readonly #options: MemberOptions;
  readonly #deps: BackgroundTaskDeps;
  readonly autoCompaction: AutoCompactionTask;
  readonly publication: Publication;
  readonly readReplica: ReadReplica;
  readonly versions: ClusterVersionMonitor;
  readonly electionAdvance: ElectionAdvance;
  readonly stalledLeader: StalledLeader;
  readonly preferredLeader: PreferredLeader;
  readonly removedAlarms: RemovedAlarms;
  readonly v2: V2Tasks;
  #isRaisingAlarm = false;
  #nextWarningMs = 0;
  leaderChanges = 0;

  constructor(options: MemberOptions, deps: BackgroundTaskDeps) {
    this.#options = options;
    this.#deps = deps;
    const { member, node, loop, logWriter, appendTimes, world, log, members, alarms, committer, transfer, v2 } = deps;
    const { successors } = deps;
    const { peers } = world;
    const { store, events, mode } = deps;
    this.autoCompaction = new AutoCompactionTask(deps.liveSettings, { member, store, committer, log });
    this.readReplica = new ReadReplica(options, { member, node, loop, members, events, v2 });
    // Once a member has published itself, a start with an unused log counts as a loss of data. If it published before
    // it had stored a term, and were killed in between, every later start would be rejected.
    const mayStart = () => logWriter.storedTerm > 1 && this.readReplica.mayPublish;
    this.publication = new Publication(options, { member, mode, log, mayStart });
    deps.restorer.addListener(this.publication);
    this.versions = new ClusterVersionMonitor({ member, members, world, log }, options.downgradeCheckMs);
    this.electionAdvance = new ElectionAdvance(options, { member, loop, members, peers, log });
    this.stalledLeader = new StalledLeader(options, {
      member,
      node,
      logWriter,
      appendTimes,
      committer,
      transfer,
      successors,
      log,
    });
    this.preferredLeader = new PreferredLeader(options, {
      member,
      successors,
      loop,
      members,
      peers,
      transfer,
      alarms,
      log,
    });
    this.v2 = v2;
    this.removedAlarms = new RemovedAlarms({ member, alarms, members, log });
  }

  leaderChanged(leader: MemberId, isLeader: boolean): void {
    if (!isLeader) {
      this.#deps.deadlines.demote();
      this.#deps.leases.leadership.stepDown();
    }
    this.#deps.transfer.tick(this.#deps.world.nowMs());
    if (leader === noMember) return;
    this.preferredLeader.leaderChanged(leader);
    this.leaderChanges++;
    this.publication.tick();
  }

  /** Starts the leases' deadlines, now that this leader has applied all entries of earlier terms. */
  termOpened(): void {
    this.#deps.deadlines.promote(this.#options.electionMs);
    this.versions.termOpened();
  }

  membersChanged(): void {
    this.removedAlarms.check();
    this.v2.updatePeerMarkers();
  }

  /** Raises the NOSPACE alarm for this member's quota. A read replica only rejects its own clients' writes. */
  quotaExceeded(): void {
    const { member, log, alarms, events } = this.#deps;
    const { quotaBytes } = this.#options;
    if (events.isReadReplica) {
      if (member.nowMs() < this.#nextWarningMs) return;
      this.#nextWarningMs = member.nowMs() + quotaWarningIntervalMs;
      return log.warn('this replica exceeds its backend quota; refusing writes', { 'quota-size-bytes': quotaBytes });
    }
    if (this.#isRaisingAlarm || alarms.list(AlarmType.NOSPACE).some(({ memberId }) => memberId === member.memberId))
      return;
    this.#isRaisingAlarm = true;
    log.warn('message exceeded backend quota; raising alarm', {
      'quota-size-bytes': quotaBytes,
      'quota-size': printBytes(quotaBytes),
      error: 'etcdserver: no space',
    });
    proposeAlarm(member, { action: AlarmAction.ACTIVATE, memberId: member.memberId, alarm: AlarmType.NOSPACE }, () => {
      this.#isRaisingAlarm = false;
    });
  }

  /** Raises NOSPACE unless it is active. Concurrent requests can each pass the quota check, yet exceed it together. */
  appliedWithoutSpace(): void {
    if (!this.#deps.alarms.noSpace) this.quotaExceeded();
  }
}
