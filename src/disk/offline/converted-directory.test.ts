// Proves: an exported log has the unapplied entries and no others, and the export names a version that can apply them.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { type Bytes, concatBytes, noBytes, utf8 } from '../../base/bytes.js';
import { listSegments } from '../../formats/wal/directory.js';
import { recordType } from '../../formats/wal/format.js';
import { openWal } from '../../formats/wal/open.js';
import { SegmentReader } from '../../formats/wal/segment-reader.js';
import { SegmentWindow } from '../../formats/wal/segment-window.js';
import { WalWriter } from '../../formats/wal/writer.js';
import { startMember } from '../../host/embed.js';
import { decodeEntry } from '../../wire/raftpb/codec.js';
import { entryType } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import { logFolderOf } from '../data-dir/layout.js';
import { NodeDisk } from '../os/node-disk.js';
import { exportDirectory } from './converted-directory.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-export-'));
after(() => rmSync(home, { recursive: true }));
const disk = new NodeDisk();

function logOf(dataDir: string) {
  const opening = openWal({ disk, directory: logFolderOf({ dataDir, walDir: '' }), checksum });
  ok(opening.ok);
  return opening.wal;
}

/** Exports a member whose log ends in an entry with `data` that it has not applied. */
async function exportWith(data: Bytes) {
  const from = mkdtempSync(join(home, 'data-'));
  await (await startMember({ dir: from })).close();
  const { tail, hardState } = logOf(from);
  const entry = { type: entryType.normal, term: hardState.term, index: tail.lastIndex + 1, data };
  await new Promise<void>((resolve, failed) => {
    const writer = new WalWriter(tail, { disk, checksum, persisted() {}, failed });
    writer.append({ entries: [entry], hardState: undefined, snapshot: undefined, mustSync: true });
    writer.close(resolve);
  });
  const to = `${from}.exported`;
  return { from, to, ...(await exportDirectory({ from, to, walDir: '', progress() {} })) };
}

/** Unlike a replay, this includes the entries that were overwritten, and those before the snapshot. */
function* writtenEntries(directory: string) {
  const reader = new SegmentReader(checksum);
  for (const { name } of listSegments(readdirSync(directory)).segments) {
    for (const _ of new SegmentWindow(disk).records(join(directory, name), reader, true))
      if (reader.type === recordType.entry) yield decodeEntry(reader.bytes, reader.dataStart, reader.dataEnd);
  }
}

test('the log keeps the vote and the unapplied entries, and nothing that etcd could take for one', async () => {
  const { from, to, applied } = await exportWith(noBytes);
  const [original, exported] = [logOf(from), logOf(to)];
  const unapplied = original.entries.filter(({ index }) => index > applied);
  equal(exported.snapshot.index, applied);
  deepEqual(exported.hardState, original.hardState);
  deepEqual(exported.entries, unapplied);
  equal([...writtenEntries(exported.tail.directory)].length, unapplied.length);
});

test('the cluster version is the highest one that etcd will meet', async () => {
  // Field 1300 of a request sets the version.
  const setting = (version: string) => concatBytes([Uint8Array.of(0xa2, 0x51, 7, 0x0a, 5), utf8(version)]);
  equal((await exportWith(setting('3.8.0'))).clusterVersion, '3.8.0');
  equal((await exportWith(setting('3.6.0'))).clusterVersion, '3.7.0');
});
