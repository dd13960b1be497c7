/**
 * Quarantines a member's damaged files, and writes the log with which it starts again.
 *
 *     member/damaged/member/{snap,wal}    a data directory of its own, which `quorateutl` can read
 *     member/damaged/redundant            exists if a quorum had all of it, so that the next repair may delete it
 *     member/damaged/differs              exists if it differed from the majority's data
 *     member/damaged/earlier-N            files of earlier repairs without that marker; only an operator deletes them
 *     member/damaged/blocks               what was in the place of each rewritten block
 *
 * Rule: the old log stays valid until the new one is complete. The new segment skips a sequence number, and a start
 * reads only the segments after the last gap. So one rename replaces the log, and the old segments are moved
 * afterwards.
 */

import { listSegments, temporaryNames } from '../../formats/wal/directory.js';
import { type Disk, DiskFailure } from '../../formats/wal/disk.js';
import { WalEncoder } from '../../formats/wal/encoder.js';
import { type Checksum, parentOf, segmentBytes, segmentName } from '../../formats/wal/format.js';
import { metadataBytes, type WalMetadata } from '../../formats/wal/records.js';
import { encodeSnapFile, snapDbName, snapName } from '../../formats/wal/snap-file.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Entry, HardState, Snapshot } from '../../wire/raftpb/types.js';
import { writeFileNow } from './marker.js';

/** Where a member's files are. */
export interface MemberFiles {
  readonly disk: Disk;
  readonly checksum: Checksum;
  /** `<data-dir>/member` */
  readonly memberFolder: string;
  readonly logFolder: string;
  /** Tests use smaller segments. */
  readonly segmentBytes?: number;
}

export interface NewLog {
  /** A snapshot whose database has been received. If undefined, the log and the values are empty. */
  readonly snapshot: Snapshot | undefined;
  readonly entries: readonly Entry[];
  readonly hardState: HardState;
}

const quarantineName = 'damaged';
const redundantName = 'redundant';
const differsName = 'differs';
const blocksName = 'blocks';
const earlierPrefix = 'earlier-';
/** Never moved: the quarantine, the `db` file that locks etcd out, and the file system's `lost+found`. */
const preservedNames = [quarantineName, 'db', 'lost+found'];

export const snapFolderIn = ({ memberFolder }: MemberFiles): string => `${memberFolder}/snap`;
export const quarantineIn = (memberFolder: string): string => `${memberFolder}/${quarantineName}`;

export const blocksFolderIn = (memberFolder: string): string => `${quarantineIn(memberFolder)}/${blocksName}`;

export const markRedundant = (files: MemberFiles): void => createMarker(files, redundantName);
export const markDiffering = (files: MemberFiles): void => createMarker(files, differsName);

/** Looks for the `differs` marker, both in the quarantine and in its `earlier-N` folders. */
export function isMarkedDiffering({ disk, memberFolder }: MemberFiles): boolean {
  const folder = quarantineIn(memberFolder);
  const names = disk.list(folder) ?? [];
  const earlier = names.filter((name) => name.startsWith(earlierPrefix));
  return [...names, ...earlier.flatMap((name) => disk.list(`${folder}/${name}`) ?? [])].includes(differsName);
}

function createMarker({ disk, memberFolder }: MemberFiles, name: string): void {
  const folder = quarantineIn(memberFolder);
  disk.makeDirectoryNow(folder);
  disk.open(`${folder}/${name}`).close();
  disk.syncDirectoryNow(folder);
}

/** Moves the last repair's files to `earlier-N`, or deletes them if they are marked redundant and `mayDelete`. */
export function clearQuarantine(files: MemberFiles, mayDelete: boolean): void {
  const { disk, memberFolder, logFolder } = files;
  const folders = [logFolder, snapFolderIn(files), memberFolder].map(quarantineIn);
  const shouldDelete = mayDelete && disk.list(quarantineIn(memberFolder))?.includes(redundantName) === true;
  const usedNames = folders.flatMap((folder) => disk.list(folder) ?? []);
  let number = 1;
  while (usedNames.includes(`${earlierPrefix}${number}`)) number++;
  for (const folder of folders) {
    const names = disk.list(folder)?.filter((name) => name !== blocksName && !name.startsWith(earlierPrefix)) ?? [];
    if (names.length === 0) continue;
    const earlier = `${folder}/${earlierPrefix}${number}`;
    if (shouldDelete) for (const name of names) disk.removeNow(`${folder}/${name}`);
    else {
      disk.makeDirectoryNow(earlier);
      disk.syncDirectoryNow(folder);
      for (const name of names) disk.renameNow(`${folder}/${name}`, `${earlier}/${name}`);
      disk.syncDirectoryNow(earlier);
    }
    disk.syncDirectoryNow(folder);
  }
}

/** Replaces the files. Deletes the old ones unless `keepOld`. Without `log`, replaces only the values. */
export function replaceFiles(files: MemberFiles, identity: WalMetadata, log: NewLog | undefined, keepOld: boolean) {
  const { disk, logFolder } = files;
  const snapFolder = snapFolderIn(files);
  const removeOrQuarantine = (folder: string, names: readonly string[], kind: string) => {
    for (const name of names) {
      if (keepOld) quarantineFile(files, folder, name, kind);
      else disk.removeNow(`${folder}/${name}`);
    }
    disk.syncDirectoryNow(folder);
  };
  for (const folder of [snapFolder, logFolder]) {
    disk.makeDirectoryNow(folder);
    disk.syncDirectoryNow(parentOf(folder));
  }
  const received = log?.snapshot && snapDbName(log.snapshot.metadata.index);
  const isPreserved = (name: string) => preservedNames.includes(name) || name.startsWith('tmp');
  const isOld = (name: string) => name !== received && !isPreserved(name);
  removeOrQuarantine(snapFolder, (disk.list(snapFolder) ?? []).filter(isOld), 'snap');
  if (log === undefined) return;
  if (log.snapshot !== undefined) writeSnapFile(files, log.snapshot);
  const { segments } = listSegments(disk.list(logFolder) ?? []);
  writeSegment(files, (segments.at(-1)?.sequence ?? -2) + 2, encodeLog(files.checksum, identity, log), log);
  const names = segments.map(({ name }) => name);
  removeOrQuarantine(logFolder, names, 'wal');
}

/** Quarantines the segments before the last gap. */
export function moveReplacedSegments(files: MemberFiles): void {
  const { segments } = listSegments(files.disk.list(files.logFolder) ?? []);
  const first = segments.findLastIndex(({ sequence }, at) => segments[at - 1]?.sequence !== sequence - 1);
  for (const { name } of segments.slice(0, first)) quarantineFile(files, files.logFolder, name, 'wal');
}

function quarantineFile({ disk, memberFolder }: MemberFiles, folder: string, name: string, kind: string): void {
  const moveTo = (target: string) => {
    disk.makeDirectoryNow(target);
    // Sync the new folders, or a power failure could lose them with the files inside.
    for (let made = target; made !== memberFolder && made !== folder; made = parentOf(made))
      disk.syncDirectoryNow(parentOf(made));
    // A repair that was interrupted has already moved the original.
    if (disk.list(target)?.includes(name) === true) return disk.removeNow(`${folder}/${name}`);
    disk.renameNow(`${folder}/${name}`, `${target}/${name}`);
    disk.syncDirectoryNow(target);
  };
  try {
    moveTo(`${quarantineIn(memberFolder)}/member/${kind}`);
  } catch (cause) {
    if (!(cause instanceof DiskFailure && cause.code === 'EXDEV')) throw cause;
    // The folder is on another file system.
    moveTo(`${folder}/${quarantineName}`);
  }
}

function writeSnapFile(files: MemberFiles, snapshot: Snapshot): void {
  const folder = snapFolderIn(files);
  const name = snapName(snapshot.metadata.term, snapshot.metadata.index);
  const file = { path: `${folder}/${name}`, tempPath: `${folder}/tmp-${name}` };
  writeFileNow(files.disk, file, encodeSnapFile(snapshot, files.checksum));
  files.disk.syncDirectoryNow(folder);
}

function encodeLog(checksum: Checksum, identity: WalMetadata, { snapshot, entries, hardState }: NewLog): Uint8Array {
  const writer = new Writer();
  const encoder = new WalEncoder(checksum, 0);
  encoder.crcRecord(writer);
  encoder.metadata(writer, metadataBytes(identity));
  encoder.snapshot(writer, snapshot?.metadata ?? { index: 0, term: 0, confState: undefined });
  for (const entry of entries) encoder.entry(writer, entry);
  encoder.hardState(writer, hardState);
  return writer.bytes.subarray(0, writer.at);
}

function writeSegment(files: MemberFiles, sequence: number, bytes: Uint8Array, { snapshot }: NewLog): void {
  const { disk, logFolder } = files;
  const path = `${logFolder}/${segmentName(sequence, snapshot?.metadata.index ?? 0)}`;
  const sizeBytes = files.segmentBytes ?? segmentBytes;
  writeFileNow(disk, { path, tempPath: `${logFolder}/${temporaryNames[0]}`, sizeBytes }, bytes);
  disk.syncDirectoryNow(logFolder);
}
