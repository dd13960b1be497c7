// Proves: a restored folder that is copied over a data directory is served if it has replaced the entire log, and the
// old files are kept, even if the power fails meanwhile. Any other mixture is rejected, and stays as it is.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { cpSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import type { Unservable } from '../../base/storage/unservable.js';
import { putKeys, shortenSegments } from '../../cli/fixtures/filled-directory.js';
import { startMember } from '../../host/embed.js';
import { writeConflict } from '../../repair/damage/marker.js';
import { databaseIn } from '../data-dir/go-data-dir.js';
import { snapFolderOf, valuesFolderOf } from '../data-dir/layout.js';
import { makeCopySources, putState, stateAt, utility } from '../fixtures/copied-restores.js';
import { failPowerAtEachCall, filesIn } from '../fixtures/power-failures.js';
import { NodeDisk } from '../os/node-disk.js';
import { restoredSegmentIn } from '../wal/restored-log.js';
import { rejectStaleLog } from '../wal/stale-log.js';
import { resolveCopiedRestore } from './copied-restore.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-copied-'));
const root = join(home, 'root');
const dir = join(root, 'data');
const aside = join(dir, 'member', 'before-restore', '1');
const longLog = join(home, 'long-log');
const kinds = ['ours', 'etcd'] as const;
let sources: Awaited<ReturnType<typeof makeCopySources>>;

before(async () => {
  sources = await makeCopySources(home);
  // Small segments make the copies fast.
  for (const folder of Object.values(sources.restored)) await shortenSegments(folder, 64 << 10);
  cpSync(sources.old.ours, longLog, { recursive: true });
  await shortenSegments(longLog, 32 << 10);
});
after(() => rmSync(home, { recursive: true }));

function stage(from: string): void {
  rmSync(root, { recursive: true, force: true });
  cpSync(from, dir, { recursive: true });
}

const copyOver = (from: string) => cpSync(from, dir, { recursive: true });
const dataFiles = () => filesIn(dir).filter((line) => !line.startsWith('member/pid'));

async function served(write?: string): Promise<string> {
  await using member = await startMember({ dir });
  const state = await stateAt(member.clientUrl);
  if (write !== undefined) await putState(member.clientUrl, write);
  return state;
}

async function expectRejected(reason: RegExp): Promise<void> {
  const files = dataFiles();
  await rejects(served(), ({ message, whatToDo }: Unservable) => {
    match(message, reason);
    match(whatToDo, /move .*member out of the way/);
    return true;
  });
  deepEqual(dataFiles(), files);
}

for (const old of kinds) {
  for (const restored of kinds) {
    test(`a restore (${restored}) over a directory (${old}) with a short log is served, from then on`, async () => {
      stage(sources.old[old]);
      copyOver(sources.restored[restored]);
      equal(await served('new'), 'backup');
      equal(await served(), 'new');
      deepEqual(readdirSync(join(aside, '..')), ['1']);
      equal(readdirSync(snapFolderOf(dir)).filter((name) => name.endsWith('.snap')).length, 1);
      if (old !== restored) ok(existsSync(old === 'ours' ? valuesFolderOf(aside) : databaseIn(aside)));
    });
  }
}

for (const restored of kinds) {
  for (const isPurged of [false, true]) {
    test(`a restore (${restored}) over a long log${isPurged ? ' that was purged' : ''} is refused`, async () => {
      stage(longLog);
      const wal = join(dir, 'member', 'wal');
      const segments = readdirSync(wal)
        .filter((name) => name.endsWith('.wal'))
        .sort();
      ok(segments.length > 3);
      if (isPurged) for (const name of segments.slice(0, 2)) rmSync(join(wal, name));
      copyOver(sources.restored[restored]);
      await expectRejected(/mixes two histories.*nothing was changed/);
    });
  }
}

test('the old values can be read where they are kept', async () => {
  stage(sources.old.ours);
  copyOver(sources.restored.etcd);
  equal(await served(), 'backup');
  const file = join(root, 'old.db');
  await utility('snapshot', 'save', file, '--data-dir', aside, '--despite-damage');
  rmSync(dir, { recursive: true });
  await utility('snapshot', 'restore', file, '--data-dir', dir);
  equal(await served(), 'later');
});

test('a restore ends a conflict, and needs no old values that can be read', async () => {
  stage(sources.old.ours);
  const mark = { index: 9, term: 2, revision: 5, hash: 1 };
  writeConflict(new NodeDisk(), join(dir, 'member'), { error: 'differs', mark } as never);
  writeFileSync(join(valuesFolderOf(dir), 'catalog'), 'damaged');
  copyOver(sources.restored.etcd);
  equal(await served(), 'backup');
});

test('a restored log without its database is refused', async () => {
  // `cp` cannot put a database where a conversion has left a folder, but copies the rest.
  stage(sources.old.etcd);
  equal(await served(), 'later');
  cpSync(sources.restored.etcd, dir, { recursive: true, filter: (path) => !path.endsWith('db') });
  await expectRejected(/is from a restore, but the data .* is from before it/);
});

for (const old of kinds)
  for (const restored of kinds)
    test(`a restore (${restored}) over a directory (${old}) whose log is elsewhere is refused`, () => {
      stage(sources.old[old]);
      const walDir = join(root, 'wal');
      cpSync(join(dir, 'member', 'wal'), walDir, { recursive: true });
      copyOver(sources.restored[restored]);
      return rejects(async () => rejectStaleLog(dir, walDir), /has the log from before the restore/);
    });

test('a restored folder on which a member has run is recognized too', async () => {
  const tried = join(home, 'tried');
  stage(sources.restored.ours);
  equal(await served('tried'), 'backup');
  cpSync(dir, tried, { recursive: true });
  stage(longLog);
  copyOver(tried);
  await expectRejected(/mixes two histories/);
  stage(sources.old.etcd);
  copyOver(tried);
  equal(await served(), 'tried');
  ok(existsSync(databaseIn(aside)));
});

test("a break in a restored member's own log, before its state, is not taken for a copy", async () => {
  stage(sources.restored.ours);
  {
    await using member = await startMember({ dir, member: { snapshotCount: 3 } });
    await putKeys(member.clientUrl, 6000);
  }
  await shortenSegments(dir, 32 << 10);
  const wal = join(dir, 'member', 'wal');
  const [, second = ''] = readdirSync(wal)
    .filter((name) => name.endsWith('.wal'))
    .sort();
  equal(restoredSegmentIn(wal)?.later, 'continuing');
  rmSync(join(wal, second));
  equal(restoredSegmentIn(wal)?.later, 'foreign');
  const files = dataFiles();
  resolveCopiedRestore({ dataDir: dir, walDir: '' }, silentLogger);
  deepEqual(dataFiles(), files);
});

test('a plain restore, and a database that is copied alone, set nothing aside', async () => {
  for (const restored of kinds) {
    stage(sources.restored[restored]);
    equal(await served(), 'backup');
    ok(!existsSync(aside));
  }
  stage(sources.old.ours);
  cpSync(databaseIn(sources.restored.etcd), databaseIn(dir));
  equal(await served(), 'later');
  ok(!existsSync(aside));
});

test('after a power failure at any call, the restore is served and the old values are kept', async () => {
  stage(sources.old.ours);
  copyOver(sources.restored.etcd);
  const oldValues = filesIn(valuesFolderOf(dir));
  const { states } = await failPowerAtEachCall({
    root,
    work: async () => resolveCopiedRestore({ dataDir: dir, walDir: '' }, silentLogger),
    async check() {
      equal(await served(), 'backup');
      const kept = readdirSync(join(aside, '..')).map((name) => valuesFolderOf(join(aside, '..', name)));
      deepEqual(kept.filter(existsSync).map(filesIn).at(0), oldValues);
    },
  });
  ok(states > 5);
});
