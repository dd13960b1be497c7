// Proves: quarantining a member leaves no data in use and loses none, even if the move was interrupted.
import { deepEqual } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { finishQuarantine, quarantineMember } from './quarantine-member.js';

function folderWith(t: TestContext, files: readonly string[]): string {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-aside-'));
  t.after(() => rmSync(dir, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(dir, file)), { recursive: true });
    writeFileSync(join(dir, file), '');
  }
  return dir;
}

const filesIn = (dir: string) =>
  readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .filter((path) => statSync(join(dir, path)).isFile())
    .map((path) => path.replaceAll('\\', '/'))
    .sort();

test('log and values move, and what belongs to the directory stays', (t) => {
  const staying = ['log/notes.txt', 'member/format', 'member/pid'];
  const dir = folderWith(t, [...staying, 'log/1.wal', 'member/snap/values/a', 'member/identity', 'member/replaced/x']);
  const folders = { dataDir: dir, walDir: join(dir, 'log') };
  const before = filesIn(dir);
  finishQuarantine(folders);
  deepEqual(filesIn(dir), before);
  quarantineMember(folders);
  const moved = ['identity', 'snap/values/a', 'wal/1.wal'].map((path) => `member/replaced/${path}`);
  deepEqual(filesIn(dir), [...staying, ...moved]);
});

test('an interrupted move is finished', (t) => {
  const dir = folderWith(t, ['member/replacing/wal/1.wal', 'member/wal/2.wal', 'member/snap/1.snap']);
  finishQuarantine({ dataDir: dir, walDir: '' });
  deepEqual(filesIn(join(dir, 'member')), ['replaced/snap/1.snap', 'replaced/wal/1.wal', 'replaced/wal/2.wal']);
});
