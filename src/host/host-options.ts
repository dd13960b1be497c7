/** Builds the options of a host, for both the program `quorate` and `startMember`. */
import { Counters } from '../base/counters.js';
import type { Logger } from '../base/logger.js';
import { type DiskStorageOptions, diskStorage } from '../disk/disk-storage.js';
import { repairDirectory } from '../disk/repair-directory.js';
import { memoryStorage } from '../disk/storage.js';
import { requestTimeoutMsOf } from '../member/options.js';
import { type BootstrapOptions, bootstrapCluster } from './bootstrap/bootstrap.js';
import type { HostOptions } from './host.js';

export interface HostSettings extends Omit<HostOptions, 'counters' | 'bootstrap' | 'openStorage' | 'openRepairs'> {
  /** Called only if the log contains no membership, or was just restored. */
  cluster(): Pick<BootstrapOptions, 'initialCluster' | 'token' | 'discovery' | 'state'>;
  /** The files in `urls.dataDir`. Undefined for a member in memory. */
  readonly disk: Omit<DiskStorageOptions, 'dir' | 'servesV2' | 'forceNewCluster' | 'log' | 'counters'> | undefined;
  /** Called once, after the ports are bound, unless the caller has locked the data directory already. */
  lockDataDir?(): Promise<void>;
  /** Called before the files are opened, both at startup and after each repair. */
  beforeOpen?(): void;
}

export function hostOptionsOf(settings: HostSettings, log: Logger): HostOptions {
  const { member, urls, disk, forceNewCluster = false } = settings;
  const { name, learnersMax, servesV2, quotaBytes, memoryLimitBytes } = member;
  const { dataDir: dir, advertisePeerUrls } = urls;
  const requestTimeoutMs = requestTimeoutMsOf(member.electionMs);
  const counters = new Counters();
  return {
    ...settings,
    counters,
    initialCluster: () => settings.cluster().initialCluster,
    bootstrap: (context) =>
      bootstrapCluster({
        ...settings.cluster(),
        name,
        advertisePeerUrls,
        learnersMax,
        requestTimeoutMs,
        log,
        ...context,
      }),
    async openRepairs() {
      if (disk === undefined) return undefined;
      await settings.lockDataDir?.();
      return repairDirectory({ ...disk, dir, isEnabled: member.autoRepair && !forceNewCluster, log });
    },
    async openStorage(identity) {
      if (disk === undefined) return memoryStorage(await identity());
      settings.beforeOpen?.();
      return diskStorage(
        { ...disk, dir, servesV2, quotaBytes, memoryLimitBytes, forceNewCluster, log, counters: counters.disk },
        identity,
      );
    },
  };
}
