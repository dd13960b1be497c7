// Proves: a damaged log is refused with its reason, and data is private. Each test is named after a published etcd
// vulnerability.
import { equal, match, rejects } from 'node:assert/strict';
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { checksum } from '../../disk/checksum.js';
import { NodeDisk } from '../../disk/os/node-disk.js';
import { WalEncoder } from '../../formats/wal/encoder.js';
import { openWal } from '../../formats/wal/open.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { Writer } from '../../wire/proto/writer.js';
import { startMember } from '../embed.js';

const folder = mkdtempSync(join(tmpdir(), 'quorate-disk-holes-'));
after(() => rmSync(folder, { recursive: true }));

/** The data directory of a member that has stopped, and its log. */
async function stoppedMember(): Promise<{ dir: string; directory: string; segment: string }> {
  const dir = mkdtempSync(join(folder, 'member-'));
  await (await startMember({ dir })).close();
  const directory = join(dir, 'member/wal');
  const [name = ''] = readdirSync(directory).filter((each) => each.endsWith('.wal'));
  return { dir, directory, segment: join(directory, name) };
}

// A record in the log could claim any length. The process tried to allocate it, and panicked.
test('CVE-2020-15106', async () => {
  const { dir, segment } = await stoppedMember();
  const sound = readFileSync(segment);
  for (const length of [2n ** 31n, 2n ** 32n, 2n ** 55n]) {
    const damaged = Buffer.from(sound);
    damaged.writeBigUInt64LE(length, 0);
    writeFileSync(segment, damaged);
    await rejects(startMember({ dir }), /max entry size limit exceeded when reading: in file '0{16}-0{16}\.wal'/);
    equal(readFileSync(segment).compare(damaged), 0, 'the damaged log is left unchanged');
  }
  writeFileSync(segment, sound);
  await (await startMember({ dir })).close();
});

// An entry whose index did not follow the one before made the process panic.
test('CVE-2020-15112', async () => {
  const { dir, directory, segment } = await stoppedMember();
  const opened = openWal({ disk: new NodeDisk(), directory, checksum });
  if (!opened.ok) throw new Error(opened.refusal.text);
  const { tail, entries } = opened.wal;
  const { index, term } = entries.at(-1) ?? { index: 0, term: 0 };
  const damaged = readFileSync(segment);
  const writer = new Writer();
  new WalEncoder(checksum, tail.crc).entry(writer, { type: 0, term, index: index + 2, data: noBytes });
  damaged.set(writer.bytes.subarray(0, writer.at), tail.offset);
  writeFileSync(segment, damaged);
  await rejects(
    startMember({ dir }),
    new RegExp(`slice bounds out of range, .*, current entry\\[Index: ${index + 2},`),
  );
});

// Directories that existed before the first start kept their permissions, so other users of the machine could read the
// data.
test('CVE-2020-15113', { skip: process.platform === 'win32' && 'Windows has no modes' }, async () => {
  const { dir } = await stoppedMember();
  const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8);
  for (const name of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    const path = join(dir, name);
    equal(modeOf(path), statSync(path).isDirectory() ? '700' : '600', name);
  }
  chmodSync(dir, 0o755);
  const log = new RecordingLogger();
  await (await startMember({ dir, log })).close();
  const error = String(log.find('check file permission')?.error);
  match(error, /permission is "drwxr-xr-x". The recommended permission is "-rwx------"/);
});
