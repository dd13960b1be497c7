/**
 * Marker files that carry repair state across restarts. `member/repair` exists while a repair is unfinished, and
 * `member/conflict` while the member's history conflicts with a peer's.
 */

import { countField, fieldOf, stringField } from '../../base/text/json.js';
import type { Disk } from '../../formats/wal/disk.js';
import type { Damage } from '../../member/ports/damage.js';
import { decodeLine, encodeLine, readSmallFile } from './checksummed-line.js';
import { type Conflict, parseHistoryMark } from './history.js';
import { parseDamage } from './status.js';

const quarantineStages = ['none', 'begun', 'done'] as const;

export type RepairMarker = Damage & {
  readonly beganAtMs: number;
  /** The damaged files have not been replaced yet. */
  readonly isPending: boolean;
  /** The member must not vote. Also stored in `member/identity`, in case one of the two files is lost. */
  readonly abstains: boolean;
  /**
   * How far this repair has set the damaged files aside, in the quarantine. With `none`, any files there belong to an
   * earlier repair.
   */
  readonly aside: (typeof quarantineStages)[number];
};

const markerPathIn = (memberFolder: string): string => `${memberFolder}/repair`;

export function readMarker(disk: Disk, memberFolder: string): RepairMarker | 'damaged' | undefined {
  const bytes = readSmallFile(disk, markerPathIn(memberFolder));
  if (bytes === undefined) return undefined;
  const json = decodeLine(bytes);
  const damage = parseDamage(json);
  const aside = quarantineStages.find((each) => each === fieldOf(json, 'aside'));
  if (damage === undefined || aside === undefined) return 'damaged';
  const isPending = fieldOf(json, 'isPending') === true;
  return {
    ...damage,
    beganAtMs: countField(json, 'beganAtMs'),
    isPending,
    abstains: fieldOf(json, 'abstains') !== false,
    aside,
  };
}

export function writeMarker(disk: Disk, memberFolder: string, marker: RepairMarker): void {
  const path = markerPathIn(memberFolder);
  writeFileNow(disk, { path, tempPath: `${path}.tmp` }, encodeLine(marker));
  disk.syncDirectoryNow(memberFolder);
}

export function removeMarker(disk: Disk, memberFolder: string): void {
  disk.removeNow(markerPathIn(memberFolder));
  disk.syncDirectoryNow(memberFolder);
}

const conflictPathIn = (memberFolder: string): string => `${memberFolder}/conflict`;

/** Reads the conflict marker. A damaged one is ignored, because contact with the leader reveals the conflict again. */
export function readConflict(disk: Disk, memberFolder: string): Conflict | undefined {
  const bytes = readSmallFile(disk, conflictPathIn(memberFolder));
  const json = bytes && decodeLine(bytes);
  return json === undefined
    ? undefined
    : { error: stringField(json, 'error'), mark: parseHistoryMark(fieldOf(json, 'mark')) };
}

/** Writes the conflict record, or removes it if `conflict` is undefined. */
export function writeConflict(disk: Disk, memberFolder: string, conflict: Conflict | undefined): void {
  const path = conflictPathIn(memberFolder);
  if (conflict === undefined) disk.removeNow(path);
  else writeFileNow(disk, { path, tempPath: `${path}.tmp` }, encodeLine(conflict));
  disk.syncDirectoryNow(memberFolder);
}

interface NewFile {
  readonly path: string;
  readonly tempPath: string;
  /** The file is filled with zeroes up to this length. */
  readonly sizeBytes?: number;
}

/** Writes a file atomically, by renaming it once its content is durable. The caller syncs the folder. */
export function writeFileNow(disk: Disk, { path, tempPath, sizeBytes = 0 }: NewFile, bytes: Uint8Array): void {
  disk.removeNow(tempPath);
  const file = disk.open(tempPath);
  try {
    if (sizeBytes > bytes.length) file.truncateNow(sizeBytes);
    file.writeNow(bytes, bytes.length, 0);
    file.syncNow();
  } finally {
    file.close();
  }
  disk.renameNow(tempPath, path);
}
