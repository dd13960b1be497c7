// Proves: damage that a write finds begins a repair, and a failure of the disk never does.

import { deepEqual, equal, match } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Fields, silentLogger } from '../base/logger.js';
import { DiskFailure } from '../formats/wal/disk.js';
import { DamagedFile } from './damage.js';
import { formatFileOf } from './data-dir/data-format.js';
import { nodeIo } from './node-io.js';
import { StorageFailures } from './storage-failures.js';

const badPage = new DamagedFile('/values/catalog', 'the catalog is damaged at byte 4096');
const missing = new DiskFailure('ENOENT', '/wal/0.tmp', "ENOENT: no such file or directory, open '/wal/0.tmp'");

function outcome(t: TestContext, cause: Error, { canClose = true, canRepair = true, isDeleted = false } = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'faults-'));
  t.after(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, 'member'));
  if (!isDeleted) writeFileSync(formatFileOf(dir), '3\n');
  const seen = { end: '', path: '', advice: '' };
  const error = (_: string, fields: Fields = {}) => {
    Object.assign(seen, { path: fields.path, advice: fields['what-to-do'] });
  };
  const failures = new StorageFailures(
    dir,
    { ...silentLogger, error },
    {
      ...nodeIo,
      exit(code) {
        seen.end += `exit ${code}`;
      },
    },
  );
  failures.handler = {
    tryRepair({ path }) {
      if (canRepair) Object.assign(seen, { end: 'repair', path });
      return canRepair;
    },
    abandonsWrites: () => false,
    advice: () => 'advice',
  };
  failures.handleFailure({ message: 'stopping', path: '/wal', cause, canClose });
  return seen;
}

test('a damaged catalog and a missing folder are repaired', (t) => {
  const { end, path } = outcome(t, badPage);
  equal(end, 'repair');
  match(path, /catalog$/);
  deepEqual(outcome(t, missing), { end: 'repair', path: '/wal', advice: '' });
});

test('a failed write or sync ends the process with 74', (t) => {
  for (const code of ['EIO', 'ENOSPC', 'EROFS'])
    equal(outcome(t, new DiskFailure(code, '/wal/0.tmp', `${code}, fdatasync`)).end, 'exit 74');
});

test('a store that cannot be closed is left to the next start, and its file is named', (t) => {
  const { end, path, advice } = outcome(t, badPage, { canClose: false });
  deepEqual([end, advice], ['exit 74', 'advice']);
  match(path, /catalog$/);
});

test('damage that cannot be repaired is not blamed on the disk', (t) => {
  deepEqual(outcome(t, missing, { canRepair: false }), { end: 'exit 1', path: '/wal', advice: 'advice' });
  const { end, advice } = outcome(t, missing, { isDeleted: true });
  equal(end, 'exit 1');
  match(advice, /data directory was deleted/);
});
