// Proves: old log files have lumberjack's names, and are deleted and compressed as its options say. Other files stay.
import { deepEqual, equal } from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { OldLogFiles, type Rotation } from './old-log-files.js';

const dirs: string[] = [];
after(() => {
  for (const dir of dirs) rmSync(dir, { recursive: true });
});

const keepAll: Rotation = { bytesMax: 1, filesMax: 0, daysMax: 0, localTime: false, compress: false };
const strangers = ['q.log', 'q-notes.log', 'q-2026-12-21T12-00-00.000.txt', 'other-2026-12-21T12-00-00.000.log'];
const nowMs = Date.parse('2026-12-21T13:00:00Z');

/** Creates files of the last four days, and returns what is left of them. */
async function tidied(options: Partial<Rotation>): Promise<{ readonly dir: string; readonly left: readonly string[] }> {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-old-logs-'));
  dirs.push(dir);
  for (const name of strangers) writeFileSync(join(dir, name), '');
  for (const day of [18, 19, 20, 21]) writeFileSync(join(dir, `q-2026-12-${day}T12-00-00.000.log`), `day ${day}`);
  // An unfinished copy.
  writeFileSync(join(dir, 'q-2026-12-20T12-00-00.000.log.gz'), 'unfinished');
  await new OldLogFiles(join(dir, 'q.log'), { ...keepAll, ...options }).prune(nowMs);
  const left = readdirSync(dir).filter((name) => !strangers.includes(name));
  equal(readdirSync(dir).length, left.length + strangers.length);
  return { dir, left: left.map((name) => name.replace('q-2026-12-', '').replace('T12-00-00.000', '')).sort() };
}

test('names', () => {
  const at = new Date('2026-12-21T12:30:00.005Z');
  equal(new OldLogFiles('/x/q.log', keepAll).nameAt(at), join('/x', 'q-2026-12-21T12-30-00.005.log'));
  equal(new OldLogFiles('q', keepAll).nameAt(at), 'q-2026-12-21T12-30-00.005');
});

test('without limits, everything stays', async () => {
  deepEqual((await tidied({})).left, ['18.log', '19.log', '20.log', '20.log.gz', '21.log']);
});

test('a file and its compressed copy count as one', async () => {
  deepEqual((await tidied({ filesMax: 2 })).left, ['20.log', '20.log.gz', '21.log']);
});

test('files are deleted by their age', async () => {
  deepEqual((await tidied({ daysMax: 1 })).left, ['21.log']);
});

test('files are compressed', async () => {
  const { dir, left } = await tidied({ compress: true, filesMax: 3 });
  deepEqual(left, ['19.log.gz', '20.log.gz', '21.log.gz']);
  equal(gunzipSync(readFileSync(join(dir, 'q-2026-12-20T12-00-00.000.log.gz'))).toString(), 'day 20');
});
