/**
 * Starts a member on this machine, with real files, sockets and clocks. The numbered steps below follow etcd's order.
 *
 * The program `quorate` begins in `cli/programs.ts`. By the time it calls `startHost`, it has checked its options, opened
 * its log, created the data directory with its plan, locked it, set its signal handlers, and read its certificates and
 * its memory limit. When `Host.ready` resolves, it tells systemd. An embedded member begins here.
 *
 * A repair or a replacement repeats steps 4 to 9, while the process and its ports stay up. For shutdown, see
 * `RunningServer.stop`.
 */

import type { Logger } from '../base/logger.js';
import { Counters } from '../base/metrics/counters.js';
import { timerDelayMs } from '../base/timers/timer-limit.js';
import { finishQuarantine, quarantineMember } from '../disk/data-dir/quarantine-member.js';
import { repairDirectory } from '../disk/data-dir/repair-directory.js';
import { diskStorage } from '../disk/disk-storage.js';
import { resolveCopiedRestore } from '../disk/offline/copied-restore.js';
import { type Identity, memoryStorage } from '../disk/storage.js';
import { replicaOptionErrors } from '../member/config/options.js';
import { isFromBackup, type RecoveredLog } from '../member/log/recovered-log.js';
import { requiresCertificates } from '../net/tls/tls-settings.js';
import type { LifecycleLink } from '../repair/lifecycle/link.js';
import type { Server } from '../server/server.js';
import { loadBackups } from './backups.js';
import { startDepsOf } from './bootstrap/start-deps.js';
import { isEmpty, type Opened, StartDriver } from './bootstrap/start-driver.js';
import { serveWhileComparing } from './bootstrap/starting-ports.js';
import { DirectoryWatch } from './directory-watch.js';
import { HostDeps } from './host-deps.js';
import type { HostOptions } from './host-options.js';
import { RunningServer } from './running-server.js';
import { type Host, SupervisedHost } from './supervised-host.js';

/** Resolves when a server runs, or when the member has halted on damaged files. Rejects if it cannot start. */
export async function startHost(options: HostOptions, log: Logger): Promise<Host> {
  for (const error of replicaOptionErrors(options.member)) throw new Error(error);
  const { member, urls, disk, forceNewCluster = false } = options;
  const counters = new Counters();
  const createBackups = await loadBackups(options);
  const replacement = await loadReplacement(options, log, counters);
  const deps = new HostDeps(options, { log, counters, createBackups, replacement });
  const folders = { dataDir: urls.dataDir, walDir: disk?.walDir ?? '' };
  const isEnabled = member.autoRepair && !forceNewCluster;
  const openDirectory = () => disk && repairDirectory({ ...disk, io: deps.io, dir: urls.dataDir, isEnabled, log });
  try {
    // 1. Bind the ports, so that a port in use fails startup before any data is written. Connections wait until their
    //    port is served, but a restarted member of a cluster disconnects clients while another voter serves.
    await deps.ports.bind(urls, options.tls);

    // 2. Look for a restore that was copied over the data directory, and read what the last process has left
    //    unfinished there: a quarantine, a repair or a conflict.
    if (disk !== undefined) {
      await options.lockDataDir?.();
      resolveCopiedRestore(folders, log);
      deps.directoryWatch = new DirectoryWatch(folders, { log, isEmbedded: options.isEmbedded === true });
    }
    if (replacement !== undefined) finishQuarantine(folders);
    const directory = openDirectory();
    const driver = new StartDriver(startDepsOf(options, deps));
    await driver.admit(directory);

    // 3. The lifecycle decides what comes next (`repair/lifecycle/lifecycle.ts`). Without damage, that is `open`.
    const host = new SupervisedHost(options, deps, directory, {
      open: (link) => openServer(options, deps, link, driver),
      onDisplaced: (self, reporter) => driver.onDisplaced(self, reporter),
      quarantine() {
        deps.directoryWatch?.guard.requireOwned();
        return { path: quarantineMember(folders), directory: openDirectory() };
      },
    });
    await host.started;
    // `ready` also resolves if the member is stopped first.
    host.ready.then(() => host.isStopping || driver.onServing()).catch(() => {});
    return host;
  } catch (cause) {
    await deps.close();
    deps.directoryWatch?.close();
    throw cause;
  }
}

async function openServer(
  options: HostOptions,
  deps: HostDeps,
  link: LifecycleLink,
  driver: StartDriver,
): Promise<RunningServer> {
  // 4. Open the log and the values. A member without data first asks its peers whether the cluster exists already. It
  //    serves peers and probes meanwhile.
  // 5. Take the membership from the log, or from the flags and the peers if the log is empty.
  deps.storage = undefined;
  const opened = await driver.open((identity) => openStorage(options, deps, identity), link.directory);
  const { storage, startState } = opened;
  deps.storage = storage;
  let running: RunningServer | undefined;
  try {
    // 6. Build the server, which loads the key index, the leases and the users, and connect to the peers.
    running = new RunningServer(withQuota(options, opened), deps, { storage, startState, link, driver });

    // 7. With the feature gate InitialCorruptCheck, compare hashes with the peers.
    const hasOwnData = !isEmpty(startState.recovered) && link.directory?.progress.isActive !== true;
    releaseEntries(startState.recovered);
    if (options.initialCorruptCheck === true && hasOwnData) {
      serveWhileComparing(deps.ports, running.servePeer);
      await compareWithPeers(running.server);
    }
  } catch (cause) {
    // The data cannot be served, at least with these options.
    running?.disconnect();
    await storage.close(undefined);
    throw cause;
  }

  // 8. Start the heartbeats and the scrub, and give the peer and metrics ports to the server. Raft then runs, and
  //    the rest of the log is applied.
  running.begin();

  // 9. Once there is a leader, the member publishes its name and client URLs through the log. When it has applied that
  //    entry, the lifecycle calls `running.serveClients`, the first request is accepted, and `Host.ready` resolves.
  return running;
}

/** Imports the replacement code on demand, because it pulls in the client library. */
async function loadReplacement({ replacement }: HostOptions, log: Logger, { server: counters }: Counters) {
  if (replacement === undefined) return undefined;
  const { Replacement } = await import('./bootstrap/replacement/replacement.js');
  const { connectTo } = await import('./bootstrap/replacement/admin-client.js');
  return new Replacement({
    log,
    counters,
    connect: (cluster, base) => connectTo(cluster, base, replacement.credentials),
  });
}

async function openStorage(options: HostOptions, deps: HostDeps, identity: () => Promise<Identity>) {
  const { log, counters, io, directoryWatch } = deps;
  const { disk, urls, forceNewCluster = false } = options;
  if (disk === undefined) return memoryStorage(await identity());
  options.beforeOpen?.();
  const { servesV2, quotaBytes, memoryLimitBytes } = options.member;
  const limits = { quotaBytes, memoryLimitBytes };
  const base = { dir: urls.dataDir, servesV2, forceNewCluster, log, counters: counters.disk };
  const isLost = () => directoryWatch?.guard.check().state === 'lost';
  const { client } = options.tls;
  const access = { requiresCertificates: client !== undefined && requiresCertificates(client) };
  return diskStorage({ ...disk, ...limits, ...base, ...access, io, isLost }, identity);
}

/** Frees the recovered entries, which startup closures would retain forever. Raft has its own copy by now. */
function releaseEntries({ entries }: RecoveredLog): void {
  Reflect.set(entries, 'length', 0);
}

/** Determines the effective quota. A restored cluster counts as new, and a joining member follows its peers. */
function withQuota(options: HostOptions, { storage, bootstrap, startState: { recovered } }: Opened): HostOptions {
  const { member, endpoints, isQuotaDefault = false } = options;
  const isFounder = isFromBackup(recovered) || bootstrap?.isFounder === true;
  const hasNoQuota = storage.markNoQuota?.(isFounder ? isQuotaDefault : bootstrap?.hasNoQuota === true) === true;
  const quotaBytes = hasNoQuota && isQuotaDefault ? Number.POSITIVE_INFINITY : member.quotaBytes;
  if (quotaBytes !== member.quotaBytes) storage.liftQuota?.();
  options.onQuota?.(quotaBytes);
  return { ...options, member: { ...member, quotaBytes }, endpoints: { ...endpoints, hasNoQuota } };
}

/** Runs the initial corruption check, and rejects if it fails. Calls `server.work` itself, as no loop runs yet. */
async function compareWithPeers(server: Server): Promise<void> {
  let next: NodeJS.Timeout | undefined;
  const error = await new Promise<string | undefined>((resolve, reject) => {
    const work = () => {
      try {
        workAfter(server.work());
      } catch (cause) {
        reject(cause);
      }
    };
    const workAfter = (ms: number) => {
      clearTimeout(next);
      if (ms < Number.POSITIVE_INFINITY) next = setTimeout(work, timerDelayMs(ms));
    };
    server.onWork(() => workAfter(0));
    server.initialCorruptCheck(resolve);
  }).finally(() => {
    server.onWork(() => {});
    clearTimeout(next);
  });
  if (error !== undefined) throw new Error(error);
}
