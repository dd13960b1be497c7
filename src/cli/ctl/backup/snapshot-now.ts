/** `quoratectl backup snapshot`: asks the cluster to add a full snapshot to its backup, and waits for it. */

import { setTimeout as sleep } from 'node:timers/promises';
import { visibleJson, visibleText } from '../../../base/text/visible-text.js';
import type { Command } from '../../command-tree.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { inSession, type Session } from '../session.js';
import { BackupApi, type NamedReport, problemLines } from './backup-reports.js';

const pollMs = 250;
/** How long a snapshot request may take to reach all members. */
const propagationMs = 10_000;
/** How long to wait while no member is the uploader. This exceeds the slowest takeover. */
const noUploaderMsMax = 120_000;

export const snapshotNowCommand: Command = {
  use: 'snapshot',
  short: 'Adds a full snapshot to the continuous backup, and waits for it',
  long: `Adds a full snapshot to the continuous backup, and waits until it is stored. If nothing has changed since the last one, no new one is taken.

It requires the root role. It waits for as long as the upload takes, unless --command-timeout is given.`,
  flags: [],
  run: inSession(async (session) => {
    if (session.args.length > 0)
      throw badArguments('backup snapshot takes no arguments: it saves to the location set by --backup-to');
    session.configure();
    const { place, chain, contents } = await waitForSnapshot(session, new BackupApi(session));
    const { revision = 0, timeMs = 0 } = contents?.snapshot ?? {};
    const time = new Date(timeMs).toISOString();
    const text = `Snapshot of revision ${revision} (${time}) is in chain ${chain} at ${place}`;
    session.print(
      `${session.format === 'json' ? visibleJson(JSON.stringify({ place, chain, revision, time })) : visibleText(text)}\n`,
    );
  }),
};

async function waitForSnapshot(session: Session, api: BackupApi): Promise<NamedReport> {
  const failure = (reason: string, reports: readonly NamedReport[]) =>
    new Failure(`${reason}\n${problemLines(reports).join('')}`.trimEnd(), exitCode.error);
  const initialReports = await api.reports();
  if (initialReports.length === 0)
    throw failure(
      `no reachable member has --backup-to set. To save a file, use ${connectionFlagsOf(session)('quoratectl snapshot save FILE')}`,
      [],
    );
  const index = await api.requestSnapshot();
  const startedMs = performance.now();
  const timeoutMs = session.isGiven('command-timeout') ? session.durationMs('command-timeout') : Infinity;
  const hasFailed = ({ name, error, uploadFailures }: NamedReport) =>
    error !== '' && uploadFailures > (initialReports.find((each) => each.name === name)?.uploadFailures ?? 0);
  for (let lastActiveMs = startedMs; ; await sleep(pollMs)) {
    const reports = await api.reports();
    const active = reports.filter(({ isActive }) => isActive);
    const saved = active.find(({ contents }) => (contents?.snapshot.index ?? -1) >= index);
    if (saved !== undefined) return saved;
    const nowMs = performance.now();
    if (active.length > 0) lastActiveMs = nowMs;
    if ((active.length > 0 ? active : reports).every(hasFailed)) throw failure('the snapshot was not saved', reports);
    if (nowMs - lastActiveMs > noUploaderMsMax) throw failure('no member is uploading the backup', reports);
    if (nowMs - startedMs > timeoutMs) throw failure('the snapshot was not saved within --command-timeout', reports);
    // Repeat the request, because the member that received it may have restarted before passing it on.
    if (reports.every(({ wantedIndex }) => wantedIndex < index) && nowMs - startedMs > propagationMs)
      await api.requestSnapshot();
  }
}
