// Proves: the data directories, snapshots and backups that released versions wrote open with all that those versions served
// from them: keys, history, leases, alarms, users, v2 keys, and the writes that only the log has.

import { deepEqual, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { backupFormat } from '../../dist/backup/repository.js';
import { checksum } from '../../dist/disk/checksum.js';
import { dataFormat } from '../../dist/disk/data-dir/data-format.js';
import { valuesFolderOf } from '../../dist/disk/data-dir/layout.js';
import { readFrozen, unpackFiles } from '../../dist/disk/fixtures/frozen-data.js';
import { ReadOnlyDisk } from '../../dist/disk/offline/read-only-disk.js';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { openWal } from '../../dist/formats/wal/open.js';
import { restoreFlagsOf } from './backup-places.js';
import { kindsOf, memberOn, recordedState } from './frozen-data.js';
import { serves } from './kill-points.js';
import { Member } from './member.js';
import { outputOf } from './processes.js';
import { commandOf } from './programs.js';
import { tempDir } from './scope.js';
import { restorable } from './stored-state.js';

const releases = readFrozen();

function lastLoggedIndex(dataDir) {
  const { wal } = openWal({ disk: new ReadOnlyDisk(), directory: join(dataDir, 'member', 'wal'), checksum });
  return wal.entries.at(-1).index;
}

async function opens(t, release, item) {
  const member = await memberOn(t, item);
  if (item.kind === 'killed')
    ok(checkCatalog(valuesFolderOf(member.dataDir)) < lastLoggedIndex(member.dataDir), 'the log has unapplied entries');
  ok(await serves(member), member.process.tail);
  deepEqual(await recordedState(member, kindsOf(release)), item.state);
}

async function restores(t, release, { kind, files, state }) {
  const dir = tempDir(t);
  unpackFiles(files, dir);
  const source = kind === 'snapshot' ? join(dir, 'snapshot.db') : dir;
  const member = await Member.create(t, { flags: ['--enable-v2'] });
  await outputOf(commandOf('quorateutl', kind, 'restore', source, '--bump-revision=0', ...restoreFlagsOf(member)));
  ok(await serves(member), member.process.tail);
  deepEqual(restorable(await recordedState(member, kindsOf(release))), restorable(state));
}

test('every format has frozen data', () => {
  for (const [name, newest] of Object.entries({ dataFormat, backupFormat })) {
    for (let format = 1; format <= newest; format++)
      ok(
        releases.some((release) => release[name] === format),
        `run tests/harness/freeze.js for ${name} ${format}`,
      );
  }
});

describe('frozen data opens whole', { concurrency: 2 }, () => {
  for (const release of releases) {
    for (const item of release.items) {
      const check = item.kind === 'stopped' || item.kind === 'killed' ? opens : restores;
      test(`${release.commit}: ${item.kind}`, (t) => check(t, release, item));
    }
  }
});
