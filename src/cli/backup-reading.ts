/** Opens a backup for a command, and restores a point of it into a temporary folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { BackupError } from '../backup/errors.js';
import { readKeyFile } from '../backup/format/key-file.js';
import { timeText } from '../backup/format/names.js';
import { requireChains } from '../backup/nearby-places.js';
import { openRepository, type Repository } from '../backup/repository.js';
import { withRestored } from '../backup/restore/replay.js';
import { type Choice, choosePoint, type RestorePoint } from '../backup/restore/restore-point.js';
import type { RestoredState } from '../backup/restore/restored-state.js';
import { faultText } from '../base/fault.js';
import { writeFailure } from '../disk/offline/tool-failure.js';
import type { BackupSource } from './backup-flags.js';
import type { Output } from './command-tree.js';
import { ProgressLine } from './utl/progress-line.js';

export async function withRepository<T>(source: BackupSource, use: (repository: Repository) => Promise<T>): Promise<T> {
  const { place, s3, keyFile } = source;
  const repository = openRepository({ place, s3, secret: keyFile === '' ? undefined : readKeyFile(keyFile) });
  try {
    return await use(repository);
  } finally {
    repository.close();
  }
}

/** The folder has decrypted data, so it is also removed when the command is interrupted. */
export async function withScratch<T>(parent: string, use: (folder: string) => Promise<T>): Promise<T> {
  const folder = makeScratch(parent);
  const remove = () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
  const interrupted = (signal: NodeJS.Signals) => {
    remove();
    process.exit(128 + constants.signals[signal]);
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, interrupted);
  process.on('exit', remove);
  try {
    return await use(folder);
  } catch (cause) {
    throw writeFailure(parent, cause) ?? cause;
  } finally {
    for (const signal of signals) process.off(signal, interrupted);
    process.off('exit', remove);
    remove();
  }
}

function makeScratch(parent: string): string {
  try {
    return mkdtempSync(join(parent, '.quorate-restore-'));
  } catch (cause) {
    const advice = parent === tmpdir() ? '; set TMPDIR to another directory' : '';
    throw new BackupError(`cannot unpack the backup in ${parent}: ${faultText(cause).replace(/.*: /, '')}${advice}`);
  }
}

export interface Reading {
  readonly output: Output;
  /** Where the temporary folder is made. Default: the system's. */
  readonly scratchIn?: string;
}

export function withPoint<T>(
  repository: Repository,
  point: RestorePoint,
  { output, scratchIn = tmpdir() }: Reading,
  use: (state: RestoredState) => Promise<T>,
): Promise<T> {
  const warn = (text: string) => output.err(`Warning: ${text}\n`);
  const { chain, target, unusable } = point;
  if (chain.info === undefined) warn(`${chain.name}/chain.json is missing or damaged`);
  if (target.kind !== 'revision')
    for (const name of unusable) warn(`the newer chain ${name} cannot be used, because it has no snapshot`);
  const line = new ProgressLine('reading the backup');
  const avoided = ({ message }: Error) => {
    line.end();
    warn(`${message}; trying another snapshot`);
  };
  return withScratch(scratchIn, (folder) =>
    withRestored(repository, point, { scratch: join(folder, 'state'), progress: line.report, avoided }, (state) => {
      line.end();
      const end = point.runs[0]?.end.timeMs ?? 0;
      if (target.kind === 'time' && target.timeMs > end)
        warn(
          `the backup has no change after ${timeText(end)}: the cluster was idle then, or later writes were not saved`,
        );
      return use(state);
    }),
  ).finally(() => line.end());
}

/** All steps at once, for `quoratectl`, which loads this module only when it is needed. */
export function withBackup<T>(
  source: BackupSource,
  choice: Choice,
  output: Output,
  use: (state: RestoredState) => Promise<T>,
): Promise<T> {
  return withRepository(source, async (repository) =>
    withPoint(repository, choosePoint(await requireChains(repository), choice), { output }, use),
  );
}
