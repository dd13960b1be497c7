// Proves: each state that a release or a crash can leave at member/snap/db becomes the folder at a start.
// A file that someone has put into the folder is reported and kept.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { nodeIo } from '../node-io.js';
import { trySymlink } from '../platform.js';
import {
  blockEtcdStartup,
  databaseIn,
  hasGoDatabase,
  requireEmptyPlaceholder,
  upgradePlaceholder,
} from './go-data-dir.js';

const home = mkdtempSync(join(tmpdir(), 'placeholder-'));
after(() => rmSync(home, { recursive: true }));

function directory() {
  const dir = mkdtempSync(join(home, 'data-'));
  const path = databaseIn(dir);
  mkdirSync(dirname(path), { recursive: true });
  return { dir, path, names: () => readdirSync(dirname(path)) };
}

const leaveText = (dir: string) => writeFileSync(databaseIn(dir), 'This is not a database');
/** Where the system allows no links, 0.3.0 and 0.4.0 left the text. */
const leaveLink = (dir: string) => {
  if (!trySymlink('converted-by-quorate/back-up-with-etcdctl-snapshot-save', databaseIn(dir))) leaveText(dir);
};
const states: Record<string, (dir: string) => void> = {
  'the folder': (dir) => blockEtcdStartup(dir),
  'the link': leaveLink,
  'the text': leaveText,
  'a waiting folder': (dir) => mkdirSync(`${databaseIn(dir)}.quorate-new`),
  'a waiting folder and the link': (dir) => {
    leaveLink(dir);
    mkdirSync(`${databaseIn(dir)}.quorate-new`);
  },
};

for (const [name, leave] of Object.entries(states))
  test(`a start completes ${name}`, () => {
    const { dir, path, names } = directory();
    leave(dir);
    ok(!hasGoDatabase(dir));
    for (let i = 0; i < 2; i++) upgradePlaceholder(dir);
    deepEqual([names(), lstatSync(path).isDirectory(), hasGoDatabase(dir)], [['db'], true, false]);
  });

test('a directory that etcd never had gets no placeholder', () => {
  const { dir, names } = directory();
  upgradePlaceholder(dir);
  deepEqual(names(), []);
});

test('a backup that was copied into the folder stops a start', () => {
  const { dir, path } = directory();
  blockEtcdStartup(dir);
  writeFileSync(join(path, 'backup.db'), 'keys');
  throws(() => requireEmptyPlaceholder(dir), /backup\.db is not part/);
  ok(readdirSync(path).includes('backup.db'));
});

test("a start keeps the user's files beside the folder, and hidden ones in it", () => {
  const { dir, path, names } = directory();
  writeFileSync(`${path}.new`, 'keys');
  leaveLink(dir);
  upgradePlaceholder(dir);
  deepEqual(names(), ['db', 'db.new']);
  writeFileSync(join(path, '.backup'), 'keys');
  requireEmptyPlaceholder(dir);
  ok(readdirSync(path).includes('.backup'));
});

test('on a full disk, the link stays', () => {
  const { dir, path } = directory();
  leaveLink(dir);
  const makeFolderNow = () => {
    throw Object.assign(new Error('full'), { code: 'ENOSPC' });
  };
  upgradePlaceholder(dir, { ...nodeIo, makeFolderNow });
  equal(lstatSync(path).isDirectory(), false);
  ok(!hasGoDatabase(dir));
});
