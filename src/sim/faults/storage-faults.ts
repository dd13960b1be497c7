/** Plants the faults of `faults.ts` that affect storage. */
import { crc32c } from '../../base/hashes/crc32c.js';
import { noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { Storage } from '../../disk/storage.js';
import type { Page } from '../../disk/values/entry-table.js';
import { entryHeaderBytes } from '../../disk/values/entry-table.js';
import { headerBytes } from '../../disk/values/manifest-format.js';
import { StoredValues } from '../../disk/values/stored-values.js';
import { recordType } from '../../formats/wal/format.js';
import { openWalAt, walExists } from '../../formats/wal/open.js';
import { SegmentReader } from '../../formats/wal/segment-reader.js';
import { SegmentWindow } from '../../formats/wal/segment-window.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { buckets } from '../../mvcc/buckets.js';
import { decodeEntry } from '../../wire/raftpb/codec.js';
import type { Entry } from '../../wire/raftpb/types.js';
import type { DiskCall, SimDisk } from '../machine/disk.js';
import type { SimIo } from '../machine/io.js';
import { logFolder, readOnlyDisk, snapFolder } from '../machine/repairs.js';
import { valuesFolder } from '../machine/stored-files.js';
import type { SimWorld } from '../machine/world.js';
import type { Fault } from './faults.js';

/** With the fault `commitReportedEarly`, only one of this many commits is written. */
const commitsPerWrite = 8;

/** The syncs that each fault leaves out. */
const missingSyncs: Partial<Record<Fault, (call: DiskCall, values: StoredValues) => boolean>> = {
  folderNotSynced: ({ path }) => path === valuesFolder,
  valuesNotSynced: ({ path }, { files }) => files?.last.path === path,
  copyNotSynced: ({ path }, { files }) => path.endsWith('.values') && !files?.all.some((file) => file.path === path),
  catalogNotSynced: ({ path }) => path === `${valuesFolder}/catalog`,
};

export function plantBeforeOpening({ disk, options }: SimWorld, io: SimIo): void {
  const { fault, segmentBytes } = options;
  disk.ignores = () => false;
  if ((fault !== 'damagedLogCut' && fault !== 'tornEndKept') || !walExists(disk, logFolder)) return;
  const newest = new SnapDirectory(disk, snapFolder, crc32c, silentLogger).newest()?.metadata;
  const walOptions = { directory: logFolder, checksum: crc32c, segmentBytes };
  const opened = openWalAt({ ...walOptions, disk: readOnlyDisk(disk) }, newest);
  if (fault === 'damagedLogCut' && !opened.ok && opened.refusal.file !== undefined) {
    const file = disk.open(`${logFolder}/${opened.refusal.file}`);
    for (const length of [opened.refusal.offset ?? 0, segmentBytes]) file.truncateNow(length);
    hideAppliedIndex(io);
  }
  if (fault !== 'tornEndKept' || !opened.ok || opened.wal.repaired === undefined) return;
  const { tail, repaired } = opened.wal;
  shiftWrites(io, `${logFolder}/${tail.segments.at(-1)?.name}`, Math.ceil(repaired.writtenTo / 8) * 8 - tail.offset);
}

/** Hides the catalog during startup, so that the applied-index check cannot detect the truncated WAL. */
function hideAppliedIndex(io: SimIo): void {
  const { exists, removeNow } = io;
  io.exists = (path) => path.endsWith('.snap.db') || (!path.endsWith('/catalog') && exists.call(io, path));
  // Unhide it when the value store opens, which happens after the checks and starts by removing leftovers.
  io.removeNow = (path) => {
    if (path.startsWith(valuesFolder)) Object.assign(io, { exists, removeNow });
    removeNow.call(io, path);
  };
}

/** Adds `bytes` to the offset of every write to the file at `shiftedPath`. */
function shiftWrites(io: SimIo, shiftedPath: string, bytes: number): void {
  const { openNow } = io;
  io.openNow = (path, mode) => {
    const file = openNow.call(io, path, mode);
    if (path !== shiftedPath) return file;
    const { write, writeNow } = file;
    file.write = (data, offset, done) => write.call(file, data, offset + bytes, done);
    file.writeNow = (data, offset) => writeNow.call(file, data, offset + bytes);
    return file;
  };
}

export function plantInStorage({ disk, options: { fault } }: SimWorld, io: SimIo, storage: Storage): void {
  const { values, release, append, onPersisted, takeRecovered } = storage;
  const isMissing = missingSyncs[fault];
  if (!(values instanceof StoredValues)) return;
  disk.ignores = (call) => call.kind.startsWith('sync') && isMissing?.(call, values) === true;
  storage.takeRecovered = () => {
    const { hardState, entries, ...rest } = takeRecovered.call(storage);
    const recoveredState = fault === 'voteForgotten' && hardState ? { ...hardState, vote: noMember } : hardState;
    if (fault === 'replacedEntriesReturn' && entries.length === 0)
      return { ...rest, hardState, entries: lastEntriesAfter(disk, rest.snapshot.index) };
    return {
      ...rest,
      hardState: fault === 'hardStateForgotten' ? undefined : recoveredState,
      entries: fault === 'lastEntryForgotten' ? entries.slice(0, -1) : entries,
    };
  };
  if (fault === 'releasedTooFar') storage.release = () => release.call(storage, Number.MAX_SAFE_INTEGER);
  if (fault === 'reportedBeforeDurable')
    storage.onPersisted = (listener) => {
      onPersisted.call(storage, () => {});
      Object.assign(storage, {
        append(batch: Parameters<typeof append>[0]) {
          append(batch);
          io.soon(() => listener(1));
        },
      });
    };
  plantInValues(fault, io, values);
}

/** Replays the WAL incorrectly: entries at or below `snapshotIndex` do not truncate the entries after them. */
function lastEntriesAfter(disk: SimDisk, snapshotIndex: number): Entry[] {
  const entries: Entry[] = [];
  const reader = new SegmentReader(crc32c);
  const window = new SegmentWindow(readOnlyDisk(disk));
  const names = disk.peekNames(logFolder).filter((name) => name.endsWith('.wal'));
  for (const name of names.sort()) {
    for (const _ of window.records(`${logFolder}/${name}`, reader, name === names.at(-1))) {
      const entry =
        reader.type === recordType.entry && decodeEntry(reader.bytes.slice(), reader.dataStart, reader.dataEnd);
      if (typeof entry !== 'object' || entry.index <= snapshotIndex) continue;
      entries.length = entry.index - snapshotIndex - 1;
      entries.push(entry);
    }
  }
  return entries;
}

function plantInValues(fault: Fault, io: SimIo, values: StoredValues): void {
  const { commit, setRecord } = values;
  let commits = 0;
  if (fault === 'commitReportedEarly')
    values.commit = (done) => {
      if (++commits % commitsPerWrite === 0) commit.call(values, () => {});
      io.soon(done);
    };
  if (fault === 'leasesLost')
    values.setRecord = (bucket, key, value) => bucket === buckets.lease || setRecord.call(values, bucket, key, value);
  const split = commitSplits[fault];
  if (split === undefined) return;
  values.commit = (done) => {
    const { manifest } = values;
    // A torn first commit loses the membership, and the member then fails before its data can be compared.
    if (manifest !== undefined && manifest.length > headerBytes)
      manifest.commit = async (changes, repeat) => {
        for (const part of split(changes).filter(({ length }) => length > 0)) {
          await Object.getPrototypeOf(manifest).commit.call(manifest, part, repeat);
          await io.sleep(100);
        }
      };
    commit.call(values, done);
  };
}

const isFilePage = ({ bytes }: Page): boolean => bytes[entryHeaderBytes] === 0;

/** How each fault splits one commit of the catalog into several. */
const commitSplits: Partial<Record<Fault, (changes: readonly Page[]) => Page[][]>> = {
  recordsAhead: (changes) => [changes.filter((page) => !isFilePage(page)), changes.filter(isFilePage)],
  commitTorn: (changes) => [changes.filter(isFilePage), changes.filter((page) => !isFilePage(page))],
};
