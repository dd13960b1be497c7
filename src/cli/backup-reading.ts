/** Opens a backup and restores it to a chosen point in a temporary directory. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Chain } from '../backup/chain.js';
import { BackupError } from '../backup/errors.js';
import { readKeyFile } from '../backup/format/key-file.js';
import { clusterOf, type HistoryPoint, markText } from '../backup/format/names.js';
import { requireChains } from '../backup/nearby-locations.js';
import { openRepository, type Repository } from '../backup/repository.js';
import { withRestored } from '../backup/restore/replay-changes.js';
import { choosePoint, NotSavedYet, type RestoreChoice, type RestorePoint } from '../backup/restore/restore-point.js';
import type { RestoredState } from '../backup/restore/restored-state.js';
import { requestSave, saveRequestPollMs } from '../backup/save-request.js';
import { errorText } from '../base/error-text.js';
import { makeScratchFolder, type ScratchFolder } from '../disk/offline/scratch-folder.js';
import { diskWriteErrorOf } from '../disk/offline/tool-failure.js';
import type { BackupSource } from './backup-flags.js';
import type { Output } from './command-tree.js';
import { ProgressLine } from './progress-line.js';

export async function withRepository<T>(source: BackupSource, use: (repository: Repository) => Promise<T>): Promise<T> {
  const { place, s3, keyFile } = source;
  const repository = openRepository({ place, s3, secret: keyFile === '' ? undefined : readKeyFile(keyFile) });
  try {
    return await use(repository);
  } finally {
    repository.close();
  }
}

/** Runs `use` with a temporary directory. It holds decrypted data, so it is removed even if the command is interrupted. */
export async function withTempDirectory<T>(parent: string, use: (folder: string) => Promise<T>): Promise<T> {
  const { path: folder, remove } = createTempDirectory(parent);
  try {
    return await use(folder);
  } catch (cause) {
    throw diskWriteErrorOf(parent, cause) ?? cause;
  } finally {
    remove();
  }
}

function createTempDirectory(parent: string): ScratchFolder {
  try {
    return makeScratchFolder(parent);
  } catch (cause) {
    const advice = parent === tmpdir() ? '; set TMPDIR to another directory' : '';
    throw new BackupError(`cannot unpack the backup in ${parent}: ${errorText(cause).replace(/.*: /, '')}${advice}`);
  }
}

/** How long to wait for a running cluster to upload its latest changes. */
const saveTimeoutMs = 4 * saveRequestPollMs;

/** Finds the chosen restore point. Also returns all chains at the backup location. */
export async function findPoint(
  repository: Repository,
  choice: RestoreChoice,
): Promise<{ point: RestorePoint; chains: Chain[] }> {
  const { store } = repository;
  const deadlineMs = performance.now() + saveTimeoutMs;
  const requestPaths = new Set<string>();
  try {
    for (let requestedMs = -Infinity; ; await sleep(500)) {
      const chains = await requireChains(repository);
      try {
        const point = await choosePoint(repository, chains, choice);
        // Keep numbered request files. An uploader without delete permission tracks them by number instead.
        for (const path of requestPaths) if (/-\d+$/.test(path)) requestPaths.delete(path);
        return { chains, point };
      } catch (cause) {
        if (!(cause instanceof NotSavedYet) || performance.now() >= deadlineMs) throw cause;
        // Repeat the save request periodically, because the uploader's clock may still be behind the target time.
        if (performance.now() - requestedMs < saveRequestPollMs) continue;
        requestedMs = performance.now();
        for (const chain of cause.chains) {
          const path = await requestSave(store, chain);
          if (path !== undefined) requestPaths.add(path);
        }
      }
    }
  } finally {
    for (const path of requestPaths) await store.remove(path).catch(() => {});
  }
}

/** Describes a restored state by its revision and, if known, its time. */
export function stateText({ chain: { coverage, snapshots }, timeMs }: RestorePoint, state: HistoryPoint): string {
  const { index, revision } = state;
  const hasTime = coverage?.some(({ from, to }) => from.index <= index && index <= to.index) ?? true;
  if (timeMs === undefined && !hasTime && snapshots.every((each) => each.index !== index))
    return `revision ${revision} (time unknown)`;
  return markText({ index, revision, timeMs: timeMs ?? state.timeMs });
}

export const pointText = (point: RestorePoint, state: HistoryPoint): string =>
  `${stateText(point, state)} of cluster ${clusterOf(point.chain.name)}, chain ${point.chain.name}`;

export interface ReadOptions {
  readonly output: Output;
  /** The parent of the temporary directory. Defaults to the system's temp directory. */
  readonly scratchIn?: string;
}

export function withPoint<T>(
  repository: Repository,
  point: RestorePoint,
  { output, scratchIn = tmpdir() }: ReadOptions,
  use: (state: RestoredState) => Promise<T>,
): Promise<T> {
  const warn = (text: string) => output.err(`Warning: ${text}\n`);
  const { chain, warning } = point;
  if (chain.info === undefined) warn(`${chain.name}/chain.json is missing or damaged`);
  if (warning !== undefined) warn(warning);
  const progressLine = new ProgressLine('reading the backup');
  const onFallback = ({ message }: Error) => {
    progressLine.end();
    warn(`${message}; trying another snapshot`);
  };
  const onRestored = (state: RestoredState, inexact: string | undefined) => {
    progressLine.end();
    if (inexact !== undefined) warn(inexact);
    return use(state);
  };
  return withTempDirectory(scratchIn, (folder) =>
    withRestored(
      repository,
      point,
      { scratch: join(folder, 'state'), progress: progressLine.report, onFallback },
      onRestored,
    ),
  ).finally(() => progressLine.end());
}

/** Restores the chosen point of a backup and passes it to `use`. `quoratectl` loads this entry point lazily. */
export function withBackup<T>(
  source: BackupSource,
  choice: RestoreChoice,
  output: Output,
  use: (state: RestoredState, description: string) => Promise<T>,
): Promise<T> {
  return withRepository(source, async (repository) => {
    const { point } = await findPoint(repository, choice);
    return withPoint(repository, point, { output }, (state) => use(state, pointText(point, state)));
  });
}
