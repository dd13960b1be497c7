/** Checks the `.snap` files of a stopped member, and the databases that it has received and not yet installed. */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../../base/error-text.js';
import { BoltFile } from '../../../formats/bolt/bolt-file.js';
import { decodeSnapFile, parseSnapDbName, snapName } from '../../../formats/wal/snap-file.js';
import { DatabaseChecker } from '../../../member/snapshot/database-checker.js';
import { DatabaseImport } from '../../../member/snapshot/database-import.js';
import type { Snapshot } from '../../../wire/raftpb/types.js';
import { checksum } from '../../checksum.js';
import { nodeIo } from '../../node-io.js';
import { DatabaseFile } from '../../snapshot/database-file.js';
import { databaseOfReceived, isReceivedFolder } from '../../snapshot/received-folder.js';
import { ReadOnlyDisk } from '../read-only-disk.js';
import type { Findings, Part } from './findings.js';
import { verifyValues } from './verify-values.js';

const disk = new ReadOnlyDisk();
const sliceBytes = 4 << 20;

/** Verifies the snapshot files in `folder`, and returns the newest readable snapshot. */
export function verifySnapshots(folder: string, findings: Findings): Snapshot | undefined {
  let newest: Snapshot | undefined;
  for (const name of [...(disk.list(folder) ?? [])].sort()) {
    const path = join(folder, name);
    const index = parseSnapDbName(name);
    if (index !== undefined) verifyDatabase(databaseOfReceived(nodeIo, path), index, 'snapshots', findings);
    if (index !== undefined && isReceivedFolder(nodeIo, path)) verifyValues(path, findings);
    if (!name.endsWith('.snap')) continue;
    const { bytes, length } = disk.read(path);
    findings.advance(length);
    const read = decodeSnapFile(bytes, length, checksum);
    const problem = read.ok ? checkName(read.snapshot, name) : read.text;
    // The log has the same information, so the member can start without this file.
    if (problem !== undefined)
      findings.addHarmless('snapshots', path, `${problem}; the next start renames it to ${name}.broken`);
    else if (read.ok) newest = read.snapshot;
  }
  return newest;
}

function checkName({ metadata }: Snapshot, name: string): string | undefined {
  const expected = snapName(metadata.term, metadata.index);
  return name === expected ? undefined : `the file name does not match its content, which is snapshot ${expected}`;
}

/**
 * Checks that the snapshot recorded in the log has a file. The file is written before the record, and is purged only
 * when a newer one exists.
 */
export function verifySnapshotExists(
  folder: string,
  snapshotIndex: number,
  newest: Snapshot | undefined,
  findings: Findings,
): void {
  if (snapshotIndex === 0 || (newest?.metadata.index ?? 0) >= snapshotIndex) return;
  findings.addHarmless(
    'snapshots',
    folder,
    `the snapshot file for entry ${snapshotIndex} is missing; the member can start without it`,
  );
}

/** Reads an entire database in etcd's format. `index` is the highest applied index that it may have. */
export function verifyDatabase(path: string, index: number, part: Part, findings: Findings): void {
  if (!existsSync(path)) return findings.addDamage(part, path, 'the file is missing');
  const source = new DatabaseFile(path);
  try {
    const checker = new DatabaseChecker(index);
    const importer = new DatabaseImport(new BoltFile(source), checker);
    while (!importer.step(sliceBytes) && checker.error === undefined) findings.advance(0);
    if (checker.error !== undefined) findings.addDamage(part, path, checker.error);
  } catch (cause) {
    findings.addDamage(part, path, errorText(cause));
  } finally {
    findings.advance(source.sizeBytes);
    source.close();
  }
}
