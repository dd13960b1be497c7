/** `quoratectl backup restore`: restores the keys under a prefix from a backup into the running cluster. */
import { setTimeout } from 'node:timers/promises';
import type { HistoryPoint } from '../../../backup/format/names.js';
import { errorText } from '../../../base/error-text.js';
import { idToHex } from '../../../base/ids.js';
import { visibleLines } from '../../../base/text/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { kvService } from '../../../gen/api.js';
import { parsePointFlags, pointFlags, sourceFlags, sourceOf } from '../../backup-flags.js';
import { localTimeNote } from '../../backup-time.js';
import { openBundle } from '../../bundle.js';
import type { Command } from '../../command-tree.js';
import { bool, text } from '../../flags.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { groups } from '../groups.js';
import { assumeNoIndexFlag } from '../index-check.js';
import { inSession, type Session } from '../session.js';
import { BackupApi, hasSaved } from './backup-reports.js';
import { PrefixRestore } from './prefix-restore.js';
import { snapshotNowCommand } from './snapshot-now.js';

const restoreCommand: Command = {
  use: 'restore <location> --prefix <prefix> [--revision N | --time T]',
  short: 'Restores the keys under a prefix from a backup',
  long: `Restores the keys under a prefix from the continuous backup, as of a given revision or time. Try --dry-run first.
It uses only the backup of the connected cluster, unless --chain names another.

By default, only keys that are missing now are created. A key is attached to its lease if that still exists, and is skipped
if it has expired. Keys that have a lease now, and those of locks and indexes, are left alone.

The keys are written in several transactions, as new revisions. If that fails halfway, run it again.`,
  flags: [
    text('prefix', 'restore the keys with this prefix; "" means all keys'),
    bool('dry-run', 'print what would happen to each key without making changes'),
    bool('overwrite', 'also restore keys whose value has changed'),
    bool('delete', 'also delete keys under the prefix that did not exist at the restore point'),
    bool('with-leased', 'also restore keys whose lease has expired, without a lease'),
    assumeNoIndexFlag,
    ...pointFlags,
    ...sourceFlags,
  ],
  run: inSession(restorePrefix),
};

export const backupCommand: Command = {
  use: 'backup <subcommand>',
  short: 'Restores keys from the continuous backup, or adds a snapshot to it',
  group: groups.maintenance,
  isExtension: true,
  flags: [],
  commands: [restoreCommand, snapshotNowCommand],
};

async function restorePrefix(session: Session): Promise<void> {
  const place = session.onlyArgument('backup restore requires one location: a directory or s3://BUCKET/PREFIX');
  if (!session.isGiven('prefix'))
    throw badArguments('backup restore requires --prefix; to restore a whole cluster, use quorateutl backup restore');
  const [source, choice] = [sourceOf(place, session.flags), parsePointFlags(session.flags, session.line.given)];
  if (!source.ok) throw badArguments(source.why);
  if (!choice.ok) throw badArguments(choice.why);
  session.output.err(localTimeNote(session.text('time')));
  const prefix = argumentBytes(session.text('prefix'));
  // Read from the cluster first, so that an unreachable cluster is detected before the download.
  const key = prefix.length > 0 ? prefix : Uint8Array.of(0);
  const fetchHeader = async () => (await session.bulkCaller().call(kvService.range, { key, countOnly: true })).header;
  const header = await fetchHeader();
  const chains = choice.value.chain ? [] : await new BackupApi(session).chains();
  const selection = { ...choice.value, cluster: { id: idToHex(header?.clusterId ?? 0n), chains: chains ?? [] } };
  const restore = new PrefixRestore(session);
  try {
    const { withBackup } = await loadBackupReader();
    await withBackup(source.value, selection, session.output, async (state, description) => {
      session.print(`From ${description}:\n`);
      if (!choice.value.chain && !chains?.length) reportUnconfirmedChain(session, chains !== undefined);
      else if (!choice.value.chain)
        await requireSavedByThisCluster(session, state, {
          chains: selection.cluster.chains,
          revision: Number((await fetchHeader())?.revision),
        });
      await restore.run(prefix, () => state.pairs(prefix));
    });
  } catch (cause) {
    if (cause instanceof EtcdError || cause instanceof Failure) throw cause;
    throw new Failure(visibleLines(errorText(cause)), exitCode.error);
  } finally {
    session.print(restore.summary);
  }
  if (restore.hasConflicts)
    throw new Failure(
      'some keys were not restored: stop the clients that write to them, and run this again',
      exitCode.error,
    );
  if (restore.summary === '') session.print('Neither the backup nor the cluster has a key with this prefix.\n');
  if (selection.target.kind === 'latest' && !restore.hasDifferences)
    session.print(
      'That is the newest state in the backup. To undo a change, choose an earlier point with --time or --revision.\n',
    );
  if (session.isOn('dry-run')) session.print('This was a dry run: nothing has changed.\n');
}

/**
 * Warns or fails if the cluster has not confirmed the chain. A matching cluster ID is not proof, because clusters with
 * the same peer URLs share it. `hasNoChain` means that the members reported having no chain.
 */
function reportUnconfirmedChain(session: Session, hasNoChain: boolean): void {
  const message =
    'cannot confirm that this backup chain belongs to this cluster, because another cluster may have had the same ID';
  if ((hasNoChain || session.isOn('overwrite') || session.isOn('delete')) && !session.isOn('dry-run'))
    throw new Failure(`${message}: to use it anyway, select it with --chain`, exitCode.error);
  session.output.err(`Warning: ${message}\n`);
}

/** How long the backup status may lag behind an upload. */
const reportLagMs = 2000;

/** Fails unless this cluster uploaded the restore point. A clone may have appended its own history to the chain. */
async function requireSavedByThisCluster(
  session: Session,
  point: Pick<HistoryPoint, 'index' | 'revision'>,
  { chains, revision }: { readonly chains: readonly string[]; readonly revision: number },
) {
  // Only root can fetch the reports, so "permission denied" skips this check.
  const isSaved = () =>
    new BackupApi(session).reports().then(
      (reports) => hasSaved(reports, chains, point.index),
      (cause: unknown) => errorText(cause).includes('permission denied'),
    );
  if (point.revision <= revision && ((await isSaved()) || (await setTimeout(reportLagMs).then(isSaved)))) return;
  throw new Failure(
    `this cluster has not saved revision ${point.revision}, so a copy of it may have: ` +
      'try again, choose an earlier point, or select the chain with --chain to use it anyway',
    exitCode.error,
  );
}

type BackupReading = typeof import('../../backup-reading.js');

/** Loads the backup reader lazily, because it includes the entire state machine. */
async function loadBackupReader(): Promise<BackupReading> {
  // Importing through a variable keeps the module out of this bundle.
  const module = '../../backup-reading.js';
  return (openBundle('backup-reading')?.run() ?? (await import(module))) as BackupReading;
}
