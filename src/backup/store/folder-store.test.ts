// Proves: files are listed in order across subfolders, and an entry that cannot be examined hides only itself.
import { deepEqual, equal, match } from 'node:assert/strict';
import fs, { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { readChain } from '../chain.js';
import { chainFiles, putChain } from '../fixtures/memory-store.js';
import { Repository } from '../repository.js';
import { FolderStore } from './folder-store.js';
import { wholeOf } from './object-store.js';

test('links that loop, in place of a foreign file, an old subfolder and the newest one', async (t) => {
  const path = mkdtempSync(join(tmpdir(), 'quorate-folder-'));
  t.after(() => rmSync(path, { recursive: true }));
  const repository = new Repository(new FolderStore(path), undefined);
  const chain = await putChain(
    repository,
    'S998 999-1001 1002-1001 99999-100000 S199999 200000-200000 100100000-100100000',
  );
  const loop = (name: string) => {
    rmSync(join(path, name), { recursive: true, force: true });
    symlinkSync(join(path, name), join(path, name), 'junction');
  };
  const firsts = async (from: number) => {
    const found = [];
    for await (const { first } of repository.changes(await readChain(repository, chain), from)) found.push(first);
    return found;
  };
  deepEqual(await firsts(1000), [999, 1002, 99_999, 200_000, 100_100_000]);
  deepEqual(await firsts(200_000), [200_000, 100_100_000]);
  loop('foreign');
  loop(`${chain}/changes/0000000000100000`);
  deepEqual(
    (await chainFiles(repository))[0]?.changes.map(({ first }) => first),
    [999, 200_000, 100_100_000],
  );
  loop(`${chain}/changes/0000000100000000`);
  match((await readChain(repository, chain)).unreadable ?? '', /0000000100000000 cannot be read/);
});

test('a file is found although the mount hides it until its folder is opened, as NFS does', async (t) => {
  const path = mkdtempSync(join(tmpdir(), 'quorate-folder-'));
  const { opendirSync } = fs;
  const opened = t.mock.method(fs, 'opendirSync', (folder: string) => {
    writeFileSync(join(folder, 'request'), 'new');
    return opendirSync(folder);
  });
  syncBuiltinESMExports();
  t.after(() => {
    opened.mock.restore();
    syncBuiltinESMExports();
    rmSync(path, { recursive: true });
  });
  equal(String(await wholeOf(new FolderStore(path).get('request'))), 'new');
});
