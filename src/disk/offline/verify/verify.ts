/** Verifies all files of a stopped Quorate or etcd member, read-only. `findings.ts` defines what counts as damage. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { snapDbName } from '../../../formats/wal/snap-file.js';
import { databaseIn, isGoDataDir } from '../../data-dir/go-data-dir.js';
import { logFolderOf, snapFolderOf } from '../../data-dir/layout.js';
import { folderInUse } from '../../values/replace-values.js';
import { type Finding, Findings, type Progress } from './findings.js';
import { describeOwner, verifyLog } from './verify-log.js';
import { verifyDatabase, verifySnapshotExists, verifySnapshots } from './verify-snapshots.js';
import { type ValuesSummary, verifyValues } from './verify-values.js';

export interface VerifyOptions {
  readonly dataDir: string;
  /** Empty if the log is inside the data directory. */
  readonly walDir: string;
  readonly progress: Progress;
  /** Tests use smaller segments. */
  readonly segmentBytes?: number;
}

export interface VerifyReport {
  readonly findings: readonly Finding[];
  /** The member that the files belong to, unless the log cannot be read. */
  readonly owner: string | undefined;
  readonly firstEntry: number | undefined;
  readonly lastEntry: number | undefined;
  /** Undefined if the values cannot be read, or the directory belongs to a Go etcd. */
  readonly values: ValuesSummary | undefined;
  readonly isGo: boolean;
}

export function verify(options: VerifyOptions): VerifyReport {
  const { dataDir, progress, segmentBytes } = options;
  const findings = new Findings(progress);
  const snap = snapFolderOf(dataDir);
  const wal = logFolderOf(options);
  const isGo = isGoDataDir(dataDir);
  findings.totalBytes = sizeOf(snap) + sizeOf(wal);
  const newest = verifySnapshots(snap, findings);
  const log = verifyLog({ directory: wal, newest, segmentBytes }, findings);
  const recorded = log?.snapshots.findLast(({ index }) => index <= log.hardState.commit);
  if (recorded !== undefined) verifySnapshotExists(snap, recorded.index, newest, findings);
  const last = log === undefined ? undefined : Math.max(log.entries.at(-1)?.index ?? 0, log.snapshot.index);
  if (isGo) verifyDatabase(databaseIn(dataDir), last ?? Number.MAX_SAFE_INTEGER, 'database', findings);
  const values = isGo ? undefined : verifyValues(folderInUse(join(snap, 'values')), findings);
  if (log !== undefined && last !== undefined && values !== undefined) {
    comparePositions({ first: log.snapshot.index, last, applied: values.applied }, { snap, wal }, findings);
  }
  const owner = log === undefined ? undefined : describeOwner(log);
  return { findings: findings.all, owner, firstEntry: log?.entries[0]?.index, lastEntry: last, values, isGo };
}

interface Positions {
  /** The log has the entries after `first`, up to `last`. */
  readonly first: number;
  readonly last: number;
  /** The last entry applied to the values. */
  readonly applied: number;
}

/** Checks that there is no gap between the values and the log. */
function comparePositions(
  { first, last, applied }: Positions,
  { snap, wal }: { readonly snap: string; readonly wal: string },
  findings: Findings,
): void {
  if (applied > last)
    findings.addDamage('log', wal, `it is truncated after entry ${last}, but the value store is at entry ${applied}`);
  // A received database that is not installed yet covers the gap.
  if (applied < first && !existsSync(join(snap, snapDbName(first))))
    findings.addDamage(
      'values',
      join(snap, 'values'),
      `the value store ends at entry ${applied}, but the log begins after entry ${first}`,
    );
}

/** The size of all files below a folder. */
function sizeOf(folder: string): number {
  if (!existsSync(folder)) return 0;
  const entries = readdirSync(folder, { withFileTypes: true });
  return entries.reduce((bytes, entry) => {
    const path = join(folder, entry.name);
    return bytes + (entry.isDirectory() ? sizeOf(path) : (statSync(path, { throwIfNoEntry: false })?.size ?? 0));
  }, 0);
}
