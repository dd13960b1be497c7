/**
 * Builds a real or simulated member from its options, its I/O (`World`) and its recovered log.
 *
 *     log:     snapshot position, hard state, and the entries after the snapshot
 *     values:  revisions and records, including the applied index
 *
 * Raft starts with the membership as of the applied index, and delivers only the entries after it.
 */

import { SimpleTokens } from '../auth/simple-tokens.js';
import type { Tokens } from '../auth/tokens.js';
import type { Logger } from '../base/logger.js';
import { Counters, type ServerCounters } from '../base/metrics/counters.js';
import { ThreadTime } from '../base/tasks/thread-time.js';
import type { Member as ClusterMember } from '../cluster/member.js';
import { Deadlines } from '../lease/deadlines.js';
import { Applier } from '../member/applying/applier.js';
import { BetweenEntries } from '../member/applying/between-entries.js';
import { PastLearners } from '../member/applying/past-learners.js';
import { SkippedEntries } from '../member/applying/skipped-entries.js';
import { WatchTimes } from '../member/applying/watch-times.js';
import { BackgroundTasks } from '../member/background-tasks.js';
import { LiveSettings } from '../member/config/live-settings.js';
import type { MemberOptions } from '../member/config/options.js';
import { FullDiskExit } from '../member/full-disk-exit.js';
import { LeaderTransfer } from '../member/leadership/leader-transfer.js';
import { Successors } from '../member/leadership/successors.js';
import { LeaseTasks } from '../member/leases/lease-tasks.js';
import { V2Tasks } from '../member/leases/v2-tasks.js';
import { LocalMember } from '../member/local/local-member.js';
import { RaftLoop } from '../member/local/raft-loop.js';
import { bootstrapRaft, raftNode } from '../member/local/raft-node.js';
import { withoutMigratedV2 } from '../member/log/old-v2-store.js';
import { appliedPosition, type RecoveredLog, raftStorage, withoutTornStart } from '../member/log/recovered-log.js';
import { RetainedLog } from '../member/log/retained-log.js';
import { Downgrades } from '../member/membership/downgrades.js';
import { Reconfiguration } from '../member/membership/reconfiguration.js';
import type { DatabaseDump } from '../member/ports/database-dump.js';
import { timedDump } from '../member/ports/database-dump.js';
import { ErrorBoundary } from '../member/ports/error-boundary.js';
import { Mode } from '../member/ports/mode.js';
import type { Peers } from '../member/ports/peers.js';
import type { World } from '../member/ports/world.js';
import { RequestIds } from '../member/proposals/request-ids.js';
import { LowDiskSnapshotTask } from '../member/resources/disk-task.js';
import { ResourceMonitor } from '../member/resources/resource-monitor.js';
import { beginDump as beginDumpOf } from '../member/snapshot/dump.js';
import { guardedDump } from '../member/snapshot/guarded-dump.js';
import { OutgoingSnapshots } from '../member/snapshot/outgoing-snapshots.js';
import { Restorer } from '../member/snapshot/restorer.js';
import { ClusterEvents } from '../member/state/cluster-events.js';
import { PeerSync } from '../member/state/peer-sync.js';
import { PermanentStop } from '../member/state/permanent-stop.js';
import { ReplicatedState, type ReplicatedStateDeps } from '../member/state/replicated-state.js';
import { StateCommitter } from '../member/state/state-committer.js';
import { StateSummary } from '../member/state/state-summary.js';
import { StorageVersion } from '../member/state/storage-version.js';
import { ClockCheck } from '../member/time/clock-check.js';
import { ConfirmingRead } from '../member/time/confirming-read.js';
import { WatchHub } from '../mvcc/watch/hub.js';
import type { LifecycleLink } from '../repair/lifecycle/link.js';
import { Repair } from '../repair/repair.js';

/** All components of a member. Only `server/` uses the entire set. Other code gets just the ones it needs. */
export interface AssembledMember extends MemberCore, MemberTasks {
  readonly log: Logger;
  readonly options: MemberOptions;
  readonly counters: Counters;
  readonly peers: Peers;
  /** Milliseconds since 1970. */
  wallMs(): number;
}

type MemberCore = Readonly<ReturnType<typeof coreOf>>;
type MemberTasks = Readonly<ReturnType<typeof backgroundTasksOf>>;

export interface AssemblyDeps extends Omit<ReplicatedStateDeps, 'values' | 'counters' | 'tokens' | 'loadIndex'> {
  readonly world: World;
  readonly recovered: RecoveredLog;
  /** Defaults to simple tokens. */
  readonly tokens?: Tokens | undefined;
  /** The member's metrics. Defaults to a new set of counters. */
  readonly counters?: Counters;
  /** Pass these if they must outlast this server. Defaults to those of the options. */
  readonly liveSettings?: LiveSettings;
  /** The initial cluster, used if the log is empty. A joining member has none: it gets its log from a leader. */
  readonly founders: () => readonly ClusterMember[];
  /** The members to contact until the log says who belongs to the cluster. */
  readonly seedMembers?: readonly ClusterMember[];
  /** Receives reports of damage. Without it, a failed read throws like any other error. */
  readonly link?: LifecycleLink | undefined;
}

export function assemble(options: MemberOptions, deps: AssemblyDeps): AssembledMember {
  const { world, log, counters = new Counters() } = deps;
  const core = coreOf(options, deps, counters);
  const background = backgroundTasksOf(options, core, deps, counters.server);
  core.member.listener = background.background;
  background.background.publication.whenDone(() => core.boundary.report({ kind: 'published' }));
  core.permanentStop.onStop((cause) =>
    core.boundary.report({
      kind: 'end',
      reason: cause === undefined ? { kind: 'removed' } : { kind: 'failed', cause },
    }),
  );
  return { ...core, ...background, log, options, counters, peers: world.peers, wallMs: () => world.wallMs() };
}

/** The replicated state and the components that advance it. */
function coreOf(options: MemberOptions, deps: AssemblyDeps, allCounters: Counters) {
  const { server: counters, disk } = allCounters;
  const { world, log } = deps;
  const { values } = world;
  const nowMs = () => world.nowMs();
  const recovered = withoutMigratedV2(withoutTornStart(deps.recovered), values);
  const { tokenLifetimeMs: lifetimeMs } = options;
  const tokens = deps.tokens ?? new SimpleTokens({ lifetimeMs, nowMs, random: (below) => world.random(below) });
  const loadIndex = () => world.loadIndex?.();
  const { link, index } = deps;
  const stateDeps = { values, log, counters: allCounters, tokens, loadIndex, index, guard: deps.guard };
  const state = new ReplicatedState(options, stateDeps);
  const { machine, members, store, guard, auth, leases, alarms, kv, v2, budget } = state;
  const position = appliedPosition(values, recovered);

  const peerSync = new PeerSync(options.memberId, members, world.peers);
  const permanentStop = new PermanentStop(log, nowMs, (id) => members.member(id)?.name);
  const storageVersion = new StorageVersion(options, { values, members, log });
  const events = new ClusterEvents(options, { members, peerSync, permanentStop, storageVersion, log });
  const skipped = new SkippedEntries(options.skippedEntries, { values, log });
  skipped.warnIfApplied(position.index);
  const pastLearners = new PastLearners(options.memberId, deps.seedMembers ?? [], { members, values });
  const applier = new Applier({ machine, members, values, events, log, skipped, pastLearners }, position);

  const storage = raftStorage(recovered, position);
  const retained = new RetainedLog({ memory: storage, files: world.logFiles, ambiguousTo: recovered.ambiguousTo, log });
  const node = raftNode(options, { storage: retained, applied: position.index, world, log });
  retained.onLoaded = () => node.resumeAppends();
  const mode = new Mode();
  const boundary = new ErrorBoundary(mode, link);
  const betweenEntries = new BetweenEntries(applier);
  boundary.listeners.add(betweenEntries.flush);
  /** Undefined while the store cannot be read, or while an entry is partly applied and the records are inconsistent. */
  const beginDump = (): DatabaseDump | undefined => {
    if (mode.current !== 'running' || applier.isPartlyApplied) return undefined;
    state.v2.flush();
    const dump = beginDumpOf(values, { ...applier.position, revision: store.revision });
    return guardedDump(timedDump(dump, nowMs, disk.snapshotSeconds), boundary);
  };
  const snapshotSends = new OutgoingSnapshots({
    world,
    applier,
    log,
    betweenEntries,
    beginDump,
    onReplaced(to, index) {
      const progress = node.raft.tracker.get(to);
      if (progress?.state === 'snapshot') progress.becomeSnapshot(index);
    },
    report: (to, status) => boundary.run(() => node.reportSnapshot(to, status)),
  });
  const votes = link?.directory;
  const loop = new RaftLoop(options, { world, log, counters, node, storage, applier, members, snapshotSends, votes });
  const { logWriter } = loop;
  const committer = new StateCommitter(options, {
    world,
    state: applier,
    storage,
    retained,
    snapshotIndex: recovered.snapshot.index,
    isLogIncomplete: deps.recovered.snapshot.index === 0 && recovered.snapshot.index > 0,
    persistSnapshot: (snapshot, durable) => loop.persistSnapshot(snapshot, durable),
    commitSeconds: disk.commitSeconds,
    log,
    memberId: options.memberId,
    marshalSeconds: disk.snapMarshalSeconds,
    neededAfter: (readers) => loop.neededAfter(readers),
    raftApplied: () => node.basicStatus().applied,
  });
  const thread = new ThreadTime(world.busyMs, counters.threadMs);
  const hub = new WatchHub(store, { responseBytesMax: state.budget.responseBytes }, thread);
  store.listener = new WatchTimes(hub, counters, nowMs);
  const summary = new StateSummary(state);
  const restorer = new Restorer({ world, log, counters, mode, state, applier, committer, hub, events, summary });
  const ids = new RequestIds(options.memberId, world.wallMs());
  const liveSettings = deps.liveSettings ?? new LiveSettings(options, log);
  const member = new LocalMember(options, {
    liveSettings,
    world,
    log,
    counters,
    loop,
    applier,
    members,
    committer,
    betweenEntries,
    thread,
    hub,
    restorer,
    summary,
    mode,
    permanentStop,
    ids,
    writeBytesMax: budget.writeBytes,
  });
  const { inbox } = member;
  const readClocks = () => ({ wallMs: world.wallMs(), monotonicMs: world.nowMs() });
  const confirmingRead = new ConfirmingRead({ member, readClocks });
  const clockCheck = new ClockCheck({ memberId: options.memberId, members, peers: world.peers, readClocks });
  const { appendTimes } = loop.peerMessages;
  const successors = new Successors(options, {
    member,
    node,
    appendTimes,
    snapshotSends,
    members,
    alarms,
    peers: world.peers,
  });
  const repair = new Repair(options, {
    successors,
    world,
    log,
    link,
    boundary,
    mode,
    member,
    inbox,
    node,
    loop,
    logWriter,
    store,
    summary,
    alarms,
    members,
    committer,
    snapshotSends,
    lastDroppedRequest: recovered.lastDroppedRequest,
  });
  // The next start goes by the recorded addresses, and may follow the update at once.
  events.onUrlsUpdated = () => repair.recordMembers();

  peerSync.addPeers(deps.seedMembers ?? []);
  // After a repair, the values may be empty, or older than the last membership change.
  if (votes?.progress.isActive === true) peerSync.addPeers(votes.identity?.members ?? []);
  events.onLoaded();
  if (storage.lastIndex() === 0 && recovered.hardState === undefined) bootstrapRaft(node, deps.founders());
  const stores = { guard, auth, tokens, store, kv, leases, alarms, members, v2, hub, storage, budget };
  return {
    ...stores,
    liveSettings,
    member,
    inbox,
    node,
    loop,
    logWriter,
    appendTimes,
    successors,
    snapshotSends,
    events,
    permanentStop,
    storageVersion,
    ids,
    committer,
    restorer,
    summary,
    repair,
    mode,
    boundary,
    betweenEntries,
    thread,
    beginDump,
    readClocks,
    confirmingRead,
    clockCheck,
    history: applier.history,
    revisionAt: (index: number) => applier.revisionAt(index),
  };
}

/** The background tasks of a member, and the changes to the cluster that clients can request. */
function backgroundTasksOf(options: MemberOptions, core: MemberCore, deps: AssemblyDeps, counters: ServerCounters) {
  const { world, log } = deps;
  const { member, node, loop, logWriter, appendTimes, restorer, committer, repair, boundary } = core;
  const { guard, auth, store, leases, members, alarms, v2, hub, events, mode, successors } = core;
  const { peers, values } = world;
  const { heartbeatMs, leaseCheckpointMs: checkpointMs } = options;
  const deadlines = new Deadlines(leases, () => world.nowMs());
  const raftLog = node.raft.log;
  const leaseTasks = new LeaseTasks({ guard, member, raftLog, log, leases, deadlines, times: options, checkpointMs });
  const reconfiguration = new Reconfiguration(
    { guard, member, node, world, log, members, counters, survey: (done) => repair.surveyAll(done) },
    options.strictReconfigCheck,
  );
  const transfer = new LeaderTransfer({ member, loop, successors, members, peers, log, heartbeatMs });
  const background = new BackgroundTasks(options, {
    liveSettings: core.liveSettings,
    member,
    node,
    loop,
    logWriter,
    appendTimes,
    world,
    log,
    store,
    restorer,
    mode,
    committer,
    deadlines,
    alarms,
    members,
    events,
    transfer,
    successors,
    leases: leaseTasks,
    v2: new V2Tasks({ guard, member, world, log, leases, members, alarms, v2 }, options.servesV2),
  });
  const resources = new ResourceMonitor(core.budget, {
    member,
    members,
    peers,
    store,
    leases,
    auth,
    v2,
    alarms,
    hub,
    mode,
    background,
    log,
    counters,
    memoryLimitBytes: world.memoryLimitBytes ?? (() => options.memoryLimitBytes),
    isCatchingUp: (id) => loop.isCatchingUp(id),
  });
  repair.resources = resources;
  const disk = new LowDiskSnapshotTask({ member, values });
  const fullDiskExit = new FullDiskExit(options, { member, members, values, resources, repair, transfer, boundary });
  const downgrades = new Downgrades({ member, members, world, log });
  return { deadlines, leaseTasks, reconfiguration, transfer, downgrades, background, resources, disk, fullDiskExit };
}
