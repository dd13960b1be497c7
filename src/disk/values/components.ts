/**
 * Opens the files of a value store, and connects the components that work on them in the background. `Committer` makes
 * changes durable. Between two commits, `Collector` reclaims space and the catalog maintains its files.
 */
import { authEnabledKey, buckets } from '../../mvcc/buckets.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import { Appender } from './appender.js';
import { BlockCache } from './block-cache.js';
import { Catalog } from './catalog.js';
import { Changes } from './changes.js';
import { Collector, type CollectorDeps } from './collector.js';
import { Committer } from './committer.js';
import { ReadAhead } from './read-ahead.js';
import { ValueFiles } from './value-files.js';

export interface ComponentOptions {
  /** Called when a write or sync failed. Nothing more is committed. */
  readonly onFatal: (error: unknown) => void;
  /** Called when copying value files or checkpointing the catalog fails. Both reclaim space, and are retried later. */
  readonly onCollectFailed?: (reason: string) => void;
  /** The memory that is left for the page cache. Without it, nothing is read ahead. */
  readonly pageCacheBytes?: (() => number) | undefined;
  /** Whether clients need a certificate. As with users, rows are then compressed one by one. */
  readonly requiresCertificates?: boolean | undefined;
  /** The disk reserve. Without one, a full disk is fatal. */
  readonly reserve?: DiskReserve;
}

/** The parts of the store that survive `StoredValues.replace`, and accessors for its size. */
type ComponentDeps = Pick<CollectorDeps, 'io' | 'folder' | 'fileBytes' | 'heldFiles' | 'counters'> &
  Pick<CollectorDeps, 'freeBytes' | 'appendedBytes' | 'isLive' | 'isNearQuota'>;

/** The store's open files and the components that use them. `StoredValues.replace` creates a new set. */
export interface StoreComponents {
  readonly catalog: Catalog;
  readonly valueFiles: ValueFiles;
  readonly changes: Changes;
  readonly appender: Appender;
  readonly committer: Committer;
  readonly collector: Collector;
  readonly readAhead: ReadAhead;
  readonly cache: BlockCache;
}

export function openComponents(options: ComponentOptions, cacheBytes: number, deps: ComponentDeps): StoreComponents {
  const { io, folder, heldFiles, counters } = deps;
  const { reserve, onFatal, onCollectFailed: failed = () => {} } = options;
  const catalog: Catalog = new Catalog(folder, {
    io,
    reserve,
    valueFile: (number) => valueFiles.all.find((file) => file.number === number),
    committedDrops: (file) => (committer.hasPending ? undefined : file.copyDroppedBits(changes.droppedIn(file))),
    onDamage: (cause) => committer.fail(cause),
    wake: () => committer.wake(),
    onCheckpointFailed: failed,
  });
  let valueFiles: ValueFiles;
  try {
    valueFiles = new ValueFiles(io, folder, catalog, reserve);
  } catch (cause) {
    // Close the catalog, because Windows cannot quarantine the damaged folder while a file in it is open.
    catalog.close();
    throw cause;
  }
  const changes = new Changes(io);
  const isolatesRows = () =>
    options.requiresCertificates === true || catalog.get(buckets.auth, authEnabledKey)?.[0] === 1;
  const appender = new Appender({ io, fileBytes: deps.fileBytes, valueFiles, changes, isolatesRows });
  const betweenCommits = async () => {
    await collector.install();
    if (!collector.isStopped) await catalog.maintain();
    heldFiles.evictViews();
    // A commit may have been requested during the awaits above. Its changes have left `changes`, but are not durable
    // yet. The collector would take them for committed, and leave out rows that a crash would still need.
    if (!committer.hasPending) collector.begin();
  };
  const committer = new Committer({ io, folder, catalog, changes, counters, reserve, onFatal, betweenCommits });
  const collector = new Collector({
    ...deps,
    catalog,
    valueFiles,
    changes,
    isolatesRows,
    reserve,
    wake: () => committer.wake(),
    onCopyFailed: failed,
  });
  const readAhead = new ReadAhead(io, valueFiles, options.pageCacheBytes ?? (() => 0));
  const cache = new BlockCache(io, cacheBytes, readAhead, changes.blocks);
  return { catalog, valueFiles, changes, appender, committer, collector, readAhead, cache };
}

/** Stops the background work, and resolves once no commit or copy is running. The files stay open. */
export async function stopComponents({ committer, collector, catalog, readAhead }: StoreComponents): Promise<void> {
  collector.stop();
  const isBusy = () => committer.isRunning || collector.isCopying;
  while (!committer.hasFailed && isBusy()) await committer.waitForRun();
  await Promise.all([collector.close(), catalog.stop(), readAhead.stop()]);
}
