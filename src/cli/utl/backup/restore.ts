/** `quorateutl backup restore` and `fetch`: create a data directory or a snapshot file from a point in a backup. */
import { existsSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type Chain, newestRevisionOf } from '../../../backup/chain.js';
import { BackupError } from '../../../backup/errors.js';
import { timeText } from '../../../backup/format/names.js';
import { bumpBeyond, defaultBump } from '../../../backup/restore/revision-bump.js';
import { idToHex } from '../../../base/ids.js';
import { printBytes, quote } from '../../../base/text/go-text.js';
import { isEmptyDir } from '../../../disk/data-dir/new-directory.js';
import { checkOutput, workFolderOf } from '../../../disk/offline/output-file.js';
import { type RestoreOptions, restoreDirectory, restoredClusterId } from '../../../disk/offline/restore-directory.js';
import { removeAbandonedFolders } from '../../../disk/offline/scratch-folder.js';
import { saveSnapshotFile } from '../../../disk/snapshot/snapshot-file.js';
import { bumpStep } from '../../../mvcc/revision-bump.js';
import { pointFlags } from '../../backup-flags.js';
import { findPoint, pointText, stateText, withPoint, withTempDirectory } from '../../backup-reading.js';
import { isRelativeTime } from '../../backup-time.js';
import { reportOfOutput } from '../../standard-output.js';
import { bumpText, givenBump, restoreFlags, restoreTarget } from '../restore-flags.js';
import { BadArguments, backupSubcommand, type Invocation } from './subcommand.js';

const helpOverrides: Readonly<Record<string, string>> = {
  'bump-revision': `How much to raise the revision; 0 keeps it and its history (default ${bumpStep}, or more if needed to exceed every chain at the location)`,
  'mark-compacted': 'Accepted for compatibility with snapshot restore; a raised revision is always marked compacted',
  'skip-hash-check': 'Accepted for compatibility with snapshot restore; the files of a backup are always checked',
};

export const restoreCommand = backupSubcommand(
  {
    use: 'restore <location> --data-dir {output dir} [--revision N | --time T] [options]',
    short: 'Creates the data directory of a member from a point in a backup',
    long: `Creates the data directory of a member from a point in a backup. For a cluster, stop all members, and run this on each with the same point.

The revision is raised and marked compacted, so that watchers notice the restore.`,
    flags: [...pointFlags, ...restoreFlags.map((flag) => ({ ...flag, help: helpOverrides[flag.name] ?? flag.help }))],
  },
  async (invocation) => {
    const { flags, choice } = invocation;
    const bump = bumpOf(invocation);
    const target = await restoreTarget(flags, invocation.given);
    if (!target.ok) throw new BackupError(target.why);
    const { dataDir, founders } = target.value;
    if (founders.length > 1 && choice.target.kind === 'time' && isRelativeTime(flags.get('time') ?? ''))
      throw new BadArguments(
        `a relative time would differ between members: run each restore with --time ${timeText(choice.target.timeMs)}`,
      );
    // Fail early. The restore checks this too, but only after the download.
    if (!flags.get('wal-dir') && !isEmptyDir(dataDir)) throw new BackupError(`data-dir ${quote(dataDir)} is not empty`);
    await restoreMember(invocation, target.value, bump === undefined ? defaultBump : () => bump);
    return 0;
  },
);

export async function restoreMember(
  { repository, output, choice }: Invocation,
  target: Omit<RestoreOptions, 'file' | 'bumpRevision'>,
  chooseBump: typeof defaultBump,
): Promise<{ chain: string; bumpRevision: number }> {
  const { dataDir, founders } = target;
  const { point, chains } = await findPoint(repository, choice);
  // Clean the parent too: a killed restore may have left its temp folder there before it created `dataDir`.
  removeAbandonedFolders(dirname(resolve(dataDir)));
  // Unpack next to the data directory, because the system's temp directory is often in memory.
  return withTempDirectory(nearestFolder(dataDir), async (scratchIn) => {
    const file = join(scratchIn, 'snapshot.db');
    const restored = await withPoint(repository, point, { output, scratchIn }, async (state) => {
      output.err(`Restoring ${pointText(point, state)}\n`);
      await saveSnapshotFile(state.dump(), file, () => {});
      return { index: state.index, revision: state.revision, timeMs: state.timeMs };
    });
    const idWith = (bumpRevision: number) => idToHex(restoredClusterId({ ...target, file, bumpRevision }));
    const bumpRevision = chooseBump(chains, restored.revision, { members: founders.length, idWith });
    const error = await restoreDirectory({ ...target, file, bumpRevision });
    if (error !== undefined) throw new BackupError(error);
    output.out(`Restored ${stateText(point, restored)} of chain ${point.chain.name} to ${dataDir}\n`);
    if (bumpRevision > 0) output.out(bumpText(bumpRevision));
    const used = usedRevisionWarning(chains, restored.revision, bumpRevision);
    if (used !== '') output.err(used);
    return { chain: point.chain.name, bumpRevision };
  });
}

export const fetchCommand = backupSubcommand(
  {
    use: 'fetch <location> <file> [--revision N | --time T]',
    short: 'Saves a point in a backup as a plain snapshot file, which etcdutl can restore',
    flags: pointFlags,
  },
  async ({ repository, args: [file = ''], output, choice }) => {
    const folder = dirname(resolve(file));
    if (!existsSync(folder)) throw new BackupError(`the folder ${folder} does not exist`);
    checkOutput(file, { keepExisting: true });
    const scratchIn = workFolderOf(file);
    const { point } = await findPoint(repository, choice);
    return withPoint(repository, point, { output, scratchIn }, async (state) => {
      output.err(`Fetching ${pointText(point, state)}\n`);
      const { sizeBytes } = await saveSnapshotFile(state.dump(), file, () => {}, { keepExisting: true });
      reportOfOutput(output, file, `Snapshot saved at ${file}\n${stateText(point, state)}, ${printBytes(sizeBytes)}\n`);
      return 0;
    });
  },
);

function bumpOf({ flags, given }: Invocation): number | undefined {
  const bump = givenBump(flags, given);
  if (!bump.ok) throw new BadArguments(bump.why);
  if ((bump.value ?? 0) > Number.MAX_SAFE_INTEGER / 2) throw new BadArguments('--bump-revision is out of range');
  return bump.value;
}

function usedRevisionWarning(chains: readonly Chain[], revision: number, bump: number): string {
  const chain = chains.findLast((each) => newestRevisionOf(each) >= revision + bump);
  if (bump === 0 || chain === undefined) return '';
  return `Warning: chain ${chain.name} has reached revision ${newestRevisionOf(chain)}. If its clients will use this cluster, restore all members with --bump-revision ${bumpBeyond(chains, revision)}.\n`;
}

function nearestFolder(path: string): string {
  const full = resolve(path);
  const isFolder = existsSync(full) && statSync(full).isDirectory();
  return isFolder || dirname(full) === full ? full : nearestFolder(dirname(full));
}
