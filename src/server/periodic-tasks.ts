/**
 * Everything that a member does because time passes. The scheduler goes through this table from top to bottom once per
 * heartbeat interval, which is 100 ms by default. Most tasks only look at a list or a deadline, and find nothing to do.
 * The comment of each row gives the interval or the deadline at which it does act, with the default flags. The election
 * timeout is 1 s then, and the request timeout 7 s. A row that names no time acts at the next heartbeat after its cause.
 *
 * While a snapshot replaces the state, only Raft's clock, deadlines, probes and the checks of resources go on.
 *
 * So in one second, an idle member sends or answers ten heartbeats, checks its memory and disk space ten times, and
 * records one row for the dashboard. It writes nothing to its disk. The leader asks the others for their versions every
 * 4 s. Members compare hashes at most once a minute, and about once an hour while nothing changes. A member without
 * peers sends no heartbeats and compares nothing.
 *
 * The other timers belong to the host, because they need files, sockets or the process, or must outlive a server. Most
 * of them share the heartbeat's wake-ups (net/wake-ups.ts):
 *
 *     each heartbeat       the lifecycle starts a repair step if one is due    member/supervisor.ts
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
import { RecentShares } from '../base/thread-time.js';
import type { Gateway } from '../http/json/gateway.js';
import type { Recorder } from '../http/ui-api/recorder.js';
import type { Writes } from '../http/v2/writes.js';
import type { AssembledMember } from '../member/assembly.js';
import type { MemberProbe } from './member-probe.js';
import type { PeriodicTask } from './scheduler.js';
import type { MemberServices } from './services.js';

/** The parts of the HTTP endpoints that keep time. */
export interface HttpTickers {
  readonly gateway: Gateway;
  readonly recorder: Recorder;
  readonly probe: MemberProbe;
  readonly v2Writes: Writes | undefined;
}

export function periodicTasks(assembled: AssembledMember, services: MemberServices, http: HttpTickers): PeriodicTask[] {
  const { member, committer, repair, resources, disk, background, store, tokens, options } = assembled;
  const { reconfiguration, transfer, permanentStop, leaseTasks, fullDiskExit } = assembled;
  const recentShares = new RecentShares(assembled.counters.server);
  return [
    // Raft sends a heartbeat, or campaigns after 1 to 2 election timeouts. Proposals and reads fail after the request timeout.
    { duringInstall: true, run: () => member.tick() },
    // A read replica drops a leader that has been silent for an election timeout.
    { duringInstall: true, run: () => background.readReplica.tick() },
    // Commits the applied state every 0.1 to 1 s while it changes, and takes a snapshot every --snapshot-count entries.
    { run: (nowMs) => committer.tick(nowMs) },

    // Asks a new or reconnected leader whether it has this member's history, for up to 30 s.
    { duringInstall: true, run: () => assembled.inbox.historyGuard?.tick() },
    // Keeps the list of peers in the data directory current, for a repair that has nothing else to go by.
    { run: () => repair.recordMembers() },
    // Notices after three heartbeats that the leader counts on entries that this member's log has lost.
    { run: () => repair.tick() },

    // Checks memory and disk space. It tells the peers of a change at once, and of a shortage again every second.
    { duringInstall: true, run: () => resources.tick() },
    // Raises NOSPACE, or ends it once a quorum with room has been connected for 2 s.
    { run: () => resources.checkAlarm() },
    // Proposes an empty entry if a tight disk needs a snapshot.
    { needs: 'leader', run: () => disk.tick() },
    // Ends this member if it has waited for disk space for three election timeouts, and the others can do without it.
    { duringInstall: true, run: (nowMs) => fullDiskExit.tick(nowMs) },

    // Sends unanswered lease renewals to the new leader after a change.
    { duringInstall: true, run: () => services.peerLessor.tick() },
    // Ages the counts of requests by client and by prefix, every 5 s.
    { duringInstall: true, run: (nowMs) => services.meter.tick(nowMs) },
    // Refuses requests that have waited for their client's share for a whole request timeout.
    { duringInstall: true, run: (nowMs) => services.shares.tick(nowMs) },
    // With --quotas-file, adopts changed rules, and ends the waits for a rate, which last up to 500 ms.
    { run: (nowMs) => services.quotaGate?.tick(nowMs) },
    // Compares this member's hash with those of the others, every --hash-check-interval (1 min) at most.
    { run: (nowMs) => services.hashCheck.tick(nowMs) },
    // Ends the streams that require a leader, after three checks in a row without one, an election timeout apart.
    { everyMs: options.electionMs, duringInstall: true, run: () => services.leaders.check() },

    // Records a row of metrics for the dashboard in each new second, and notes changes of leader, members and alarms.
    { duringInstall: true, run: (nowMs) => http.recorder.tick(nowMs) },
    // Computes how the thread has spent its last seconds.
    { everyMs: 1000, duringInstall: true, run: (nowMs) => recentShares.update(nowMs) },
    // Answers the health checks that wait for a commit, and fails those that have waited for the request timeout.
    { duringInstall: true, run: (nowMs) => http.probe.tick(nowMs) },
    // Proposes the v2 writes that wait for every member to keep the v2 store, or fails them after the request timeout.
    { run: (nowMs) => http.v2Writes?.tick(nowMs) },

    // Shortens the first election timeout, once enough peers are connected within 5 s of a start.
    { run: (nowMs) => background.electionAdvance.tick(nowMs) },
    // A leader hands over when its log has stalled for two election timeouts, or its value store for five.
    { run: (nowMs) => background.stalledLeader.tick(nowMs) },
    // A leader checks the voters of higher --leader-priority, and hands over to one that has been healthy for 30 s or more.
    { everyMs: options.electionMs, needs: 'leadership', run: () => background.preferredLeader.check() },
    // Takes up the membership changes that have waited for another, and asks the leader again for unanswered promotions.
    { duringInstall: true, run: (nowMs) => reconfiguration.tick(nowMs) },
    // Ends the transfers of leadership that have succeeded, or have reached the deadline that their caller gave.
    { duringInstall: true, run: (nowMs) => transfer.tick(nowMs) },
    // Stops this member a second after it has applied its own removal.
    { duringInstall: true, run: (nowMs) => permanentStop.tick(nowMs) },
    // Every 500 ms, the leader revokes expired leases, and writes checkpoints of the others if that feature is on.
    { run: (nowMs) => leaseTasks.tick(nowMs) },
    // Says which members keep the v2 store. The leader expires its keys every 500 ms.
    { run: (nowMs) => background.v2.tick(nowMs) },
    // Announces this member's name and client URLs, again in each term or after the request timeout, until that has succeeded.
    { needs: 'leader', run: () => background.publication.tick() },
    // The leader decides the cluster's version every 4 s, and checks for the end of a downgrade every --downgrade-check-time (5 s).
    { needs: 'leadership', run: (nowMs) => background.versions.tick(nowMs) },
    // After a canceled downgrade, tries every 4 s to restore the cluster's version.
    { needs: 'leader', run: (nowMs) => assembled.downgrades.tick(nowMs) },
    // Disarms the alarms of removed members.
    { needs: 'leader', run: () => background.removedAlarms.check() },
    // With --auto-compaction-retention, every member notes revisions, and the leader compacts: once per period
    // or hour, whichever is shorter, or every 5 min in revision mode.
    { needs: 'leader', run: (nowMs) => background.autoCompaction?.tick(nowMs) },
    // etcd's two checks for corruption, which are off by default. The leader compares the hashes of all members,
    // every --corrupt-check-time and every --compact-hash-check-time.
    { everyMs: options.corruptCheckMs, needs: 'leadership', run: () => services.corruptionChecks.current() },
    {
      everyMs: options.compactHashCheckMs,
      needs: 'leadership',
      run: () => services.corruptionChecks.compacted(),
    },

    // Forgets the simple tokens that were not used for --auth-token-ttl (5 min).
    { run: (nowMs) => tokens.tick(nowMs) },
    // Starts the thread for passwords, once the cluster has had a user or a role.
    { run: () => assembled.auth.revision > 1 && services.passwords.prepare?.() },
    // Ends the calls through the JSON gateway whose deadline has passed.
    { duringInstall: true, run: (nowMs) => http.gateway.tick(nowMs) },
    // Sends progress notifications to the quiet watchers that asked for them, every --watch-progress-notify-interval (10 min).
    { run: (nowMs) => services.watch.tick(nowMs) },
    // Closes the views of compacted history whose readers have moved on, or have stalled for 30 s.
    { run: (nowMs) => store.pins.tick(nowMs) },
  ];
}
