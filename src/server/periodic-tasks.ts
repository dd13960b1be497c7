/**
 * The table of a member's periodic tasks, run in order once per heartbeat interval. Most only check a list or a
 * deadline. Each comment says when its task acts with the default flags (heartbeat 100 ms, election timeout 1 s,
 * request timeout 7 s). If it gives no time, the task acts at the next heartbeat.
 *
 * During a snapshot install, only Raft ticks, deadlines, probes and resource checks continue.
 *
 * So in one second, an idle member sends or acknowledges ten heartbeats, checks its memory and disk space ten times,
 * and records one sample for the dashboard. It writes nothing to its disk. Each member makes a linearizable read every
 * 1.5 s, and the leader polls the members' versions every 4 s.
 * Members compare hashes at most once a minute, and about once an hour while nothing changes. A member without
 * peers sends no heartbeats and compares nothing.
 *
 * The other timers belong to the host, because they need files, sockets or the process, or must outlive a server. Most
 * of them share the heartbeat's wake-ups (net/wake-ups.ts):
 *
 *     each heartbeat       the lifecycle starts a repair step if one is due    repair/supervisor.ts
 *     five times a second  event loop delay and garbage are checked            host/process/
 *     twice a second       connections check deadlines and keepalives          net/listener.ts
 *     twice a second       the key index is saved, if enough has changed       disk/values/saved-index.ts
 *     each second          the free disk space is polled                       disk/space/member-space.ts
 *     every few seconds    peers are probed, and their streams checked         net/peers/
 *     every 30 s           log files that are no longer needed are deleted     disk/
 *     --scrub-interval     the scrub reads the files                           disk/scrub/
 *     with --backup-to     the uploader compares clocks with the peers         backup/member/service.ts
 *     with --quotas-file   the file is read each second                        host/quotas-file.ts
 *     under systemd        the watchdog is fed                                 host/process/notify-init.ts
 */
import { RecentShares } from '../base/tasks/thread-time.js';
import type { Gateway } from '../http/json/gateway.js';
import type { Recorder } from '../http/ui-api/recorder.js';
import type { WriteProposer } from '../http/v2/writes.js';
import type { AssembledMember } from './assembly.js';
import { DrainedLeader } from './drained-leader.js';
import type { MemberProbe } from './member-probe.js';
import type { PeriodicTask } from './scheduler.js';
import type { MemberServices } from './services.js';

/** The HTTP components that need a periodic `tick`. */
export interface HttpTickers {
  readonly gateway: Gateway;
  readonly recorder: Recorder;
  readonly probe: MemberProbe;
  readonly v2Writes: WriteProposer | undefined;
}

export function periodicTasks(assembled: AssembledMember, services: MemberServices, http: HttpTickers): PeriodicTask[] {
  const { member, committer, repair, resources, disk, background, store, tokens, options } = assembled;
  const { reconfiguration, transfer, permanentStop, leaseTasks, fullDiskExit } = assembled;
  const recentShares = new RecentShares(assembled.counters.server);
  const drainedLeader = new DrainedLeader(assembled, () => services.mover.isDrained);
  return [
    // Ends the changes of `quoratectl config` whose time is up. It comes first, so that no task acts on an ended one.
    { duringInstall: true, run: (nowMs) => assembled.liveSettings.tick(nowMs) },
    // Dates writes: makes a linearizable read every 1.5 s, which a leader sends with the heartbeat below. Compares clocks
    // with one peer as often while there are writes.
    { run: (nowMs) => services.timeRecorder.tick(nowMs) },
    // Raft sends a heartbeat, or campaigns after 1 to 2 election timeouts. Proposals and reads fail after the request timeout.
    { duringInstall: true, run: () => member.tick() },
    // A read replica drops a leader that has been silent for an election timeout.
    { duringInstall: true, run: () => background.readReplica.tick() },
    // Deletes the times and users of compacted revisions.
    { run: () => assembled.history.dropBefore(store.compactedRevision) && committer.recordChanged() },
    // Commits the applied state every 0.1 to 1 s while it changes, and takes a snapshot every --snapshot-count entries.
    { run: (nowMs) => committer.tick(nowMs) },

    // Asks a new or reconnected leader whether it has this member's history, for up to 30 s.
    { duringInstall: true, run: () => assembled.inbox.historyGuard?.tick() },
    // Keeps the list of peers in the data directory current, as a fallback for repairs.
    { run: () => repair.recordMembers() },
    // Detects, after three heartbeats, that this member's log has lost entries that the leader expects it to have.
    { run: () => repair.tick() },

    // Checks memory and disk space. Reports a change to the peers immediately, and a shortage every second.
    { duringInstall: true, run: () => resources.tick() },
    // Raises NOSPACE, or disarms it once a quorum with free space has been connected for 2 s.
    { run: () => resources.checkAlarm() },
    // Proposes an empty entry if a nearly full disk needs a snapshot.
    { needs: 'leader', run: () => disk.tick() },
    // Stops this member if it has waited for disk space for three election timeouts, and the others have a quorum.
    { duringInstall: true, run: (nowMs) => fullDiskExit.tick(nowMs) },

    // Resends pending lease renewals after a leader change.
    { duringInstall: true, run: () => services.peerLessor.tick() },
    // Ages the per-client and per-prefix request counts every 5 s.
    { duringInstall: true, run: (nowMs) => services.meter.tick(nowMs) },
    // Ends rate-limit delays, which last up to 500 ms, and rejects writes that have waited a full request timeout.
    { duringInstall: true, run: (nowMs) => services.queue.tick(nowMs) },
    // Makes stalled clients give way to those that wait for memory: watchers after 0.3 s, senders after 2 s, readers after 5 s.
    { duringInstall: true, run: (nowMs) => services.transit.tick(nowMs) },
    // Applies the changed rules of --quotas-file. While there are rules, checks whether this member lags.
    { run: (nowMs) => services.quotaGate.tick(nowMs) },
    // Compares hashes with the peers, at most once per --hash-check-interval (1 min).
    { run: (nowMs) => services.hashCheck.tick(nowMs) },
    // Cancels require-leader streams after three consecutive checks find no leader (one per election timeout).
    { everyMs: options.electionMs, duringInstall: true, run: () => services.leaders.check() },

    // Samples the metrics for the dashboard every second, and records changes of leader, members and alarms.
    { duringInstall: true, run: (nowMs) => http.recorder.tick(nowMs) },
    // Computes the recent share of thread time of each class of work.
    { everyMs: 1000, duringInstall: true, run: (nowMs) => recentShares.update(nowMs) },
    // Completes the health checks that wait for a commit, and fails those that have waited for the request timeout.
    { duringInstall: true, run: (nowMs) => http.probe.tick(nowMs) },
    // Proposes the v2 writes that wait until every member has a v2 store, or fails them after the request timeout.
    { run: (nowMs) => http.v2Writes?.tick(nowMs) },

    // Shortens the first election timeout, once enough peers are connected within 5 s of a start.
    { run: (nowMs) => background.electionAdvance.tick(nowMs) },
    // A leader transfers leadership when its log has stalled for two election timeouts, or its value store for five.
    { run: (nowMs) => background.stalledLeader.tick(nowMs) },
    // A leader transfers leadership to a voter of higher --leader-priority that has been healthy for at least 30 s.
    { everyMs: options.electionMs, needs: 'leadership', run: () => background.preferredLeader.check() },
    // A drained leader transfers leadership to a voter that is not drained. It retries after three election timeouts.
    { run: (nowMs) => drainedLeader.tick(nowMs) },
    // Starts queued membership changes, and resends pending promotions to the leader.
    { duringInstall: true, run: (nowMs) => reconfiguration.tick(nowMs) },
    // Completes leadership transfers that have succeeded or timed out.
    { duringInstall: true, run: (nowMs) => transfer.tick(nowMs) },
    // Stops this member a second after it has applied its own removal.
    { duringInstall: true, run: (nowMs) => permanentStop.tick(nowMs) },
    // Every 500 ms, the leader revokes expired leases, and checkpoints the remaining leases if that feature is on.
    { run: (nowMs) => leaseTasks.tick(nowMs) },
    // Announces which members have a v2 store. The leader expires v2 keys every 500 ms.
    { run: (nowMs) => background.v2.tick(nowMs) },
    // Publishes this member's name and client URLs. Retries in each new term and after the request timeout.
    { needs: 'leader', run: () => background.publication.tick() },
    // The leader decides the cluster's version every 4 s, and checks for the end of a downgrade every --downgrade-check-time (5 s).
    { needs: 'leadership', run: (nowMs) => background.versions.tick(nowMs) },
    // After a canceled downgrade, tries every 4 s to restore the cluster's version.
    { needs: 'leader', run: (nowMs) => assembled.downgrades.tick(nowMs) },
    // Disarms the alarms of removed members.
    { needs: 'leader', run: () => background.removedAlarms.check() },
    // With --auto-compaction-retention, every member samples its revision, and the leader compacts: once per period or
    // hour, whichever is shorter, or every 5 min in revision mode.
    { needs: 'leader', run: (nowMs) => background.autoCompaction.tick(nowMs) },
    // etcd's two checks for corruption, which are off by default. The leader compares the hashes of all members,
    // every --corrupt-check-time and every --compact-hash-check-time.
    { everyMs: options.corruptCheckMs, needs: 'leadership', run: () => services.etcdChecks.checkNewest() },
    {
      everyMs: options.compactHashCheckMs,
      needs: 'leadership',
      run: () => services.etcdChecks.checkCompactions(),
    },

    // Expires simple tokens that were unused for --auth-token-ttl (5 min).
    { run: (nowMs) => tokens.tick(nowMs) },
    // Starts the password hashing thread, once the cluster has had a user or a role.
    { run: () => assembled.auth.revision > 1 && services.passwords.prepare?.() },
    // Fails JSON gateway calls whose deadline has passed.
    { duringInstall: true, run: (nowMs) => http.gateway.tick(nowMs) },
    // Sends the requested progress notifications to idle watchers, every --watch-progress-notify-interval (10 min).
    { run: (nowMs) => services.watch.tick(nowMs) },
    // Moves the clients that an operator has sent away, once their watchers have caught up.
    { run: () => services.mover.tick() },
    // Closes the views of compacted history whose readers have moved on, or have stalled for 30 s.
    { run: (nowMs) => store.pins.tick(nowMs) },
  ];
}
