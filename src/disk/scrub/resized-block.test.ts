// Proves: a bad frame under a valid checksum is damage to a read, to the scrub and to `verify`, and is repaired. If the new
// block is larger, its file is replaced, and a power failure at any step of that loses nothing.
import { deepEqual, equal, match, ok, throws } from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { concatBytes, plainBytes } from '../../base/bytes.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { readRevisions } from '../../repair/rebuild/revisions.js';
import { DamagedFile } from '../damage.js';
import { similarValue, useOtherZstd } from '../fixtures/blocks.js';
import { failPowerAtEachCall } from '../fixtures/power-failures.js';
import { contents, newFolder, onFatal } from '../fixtures/value-stores.js';
import { Findings } from '../offline/verify/findings.js';
import { verifyValues } from '../offline/verify/verify-values.js';
import { blockKind, seal } from '../values/block-format.js';
import { committed, openStoredValues } from '../values/stored-values.js';
import { StoppedValues } from './stopped-values.js';
import { valueChecks } from './value-checks.js';

const [last, options] = [200, { onFatal, fileBytes: 400_000 }];
/** The first damaged block. */
const first = 20;

/** Plants a bad frame in two blocks of a file that has a dropped row, and a dictionary unless its rows are isolated. */
async function planted(requiresCertificates = false) {
  const root = newFolder();
  const folder = join(root, 'values');
  const [store, peer] = [
    openStoredValues(folder, requiresCertificates ? { onFatal, requiresCertificates } : options),
    new MemoryValues(),
  ];
  const padding = new Uint8Array(requiresCertificates ? 500 : 0);
  const value = (main: number) => concatBytes([similarValue(`${main}`), padding]);
  for (const values of [store, peer]) {
    for (let main = 1; main <= last; main++) values.append(main, 0, false, value(main));
    values.drop(last - 10, 0, false);
  }
  await committed(store);
  const file = store.files?.last;
  ok(file !== undefined && file.index.dictionaryBytes > 0 !== requiresCertificates);
  await store.close();
  const bytes = readFileSync(file.path);
  for (const number of [first, first + 2]) {
    const block = bytes.subarray(file.index.offsetOf(number), file.endOf(number));
    block.write('bad', block.indexOf('28b52ffd', 0, 'hex'));
    seal(plainBytes(block), blockKind.zstd);
  }
  writeFileSync(file.path, bytes);
  /** Returns the number of blocks that were damaged. */
  const repair = async () => {
    const stopped = new StoppedValues(folder, join(root, 'copies'));
    await stopped.examine({ cause: 'values', path: file.path, error: '' }, new Set());
    equal(stopped.damage === undefined, stopped.damagedBlocks.length === 0);
    for (const block of stopped.damagedBlocks) {
      const candidate = block.candidateFrom(
        readRevisions({ values: peer, revision: last, compactedRevision: 0 }, block.range),
      );
      ok(candidate?.isProven && block.rewrite(candidate.bytes));
    }
    return stopped.damagedBlocks.length;
  };
  const checkContents = async () => {
    const values = openStoredValues(folder, options);
    deepEqual(contents(values), contents(peer));
    await values.close();
  };
  return { root, folder, file, repair, checkContents };
}

test('a bad frame is found, and repaired in place', async () => {
  const { folder, file, repair, checkContents } = await planted();
  const damage = `bytes ${file.index.offsetOf(first)} to ${file.endOf(first)} are damaged`;
  const store = openStoredValues(folder, options);
  throws(() => store.get(file.index.mainOf(first), 0), DamagedFile);
  const found = [];
  for (const { path, run } of valueChecks(store))
    found.push(await run(async (at, length) => plainBytes(readFileSync(path)).subarray(at, at + length)));
  deepEqual(found, [undefined, damage]);
  await store.close();
  const findings = new Findings(() => {});
  verifyValues(folder, findings);
  match(JSON.stringify(findings), new RegExp(damage));
  const names = readdirSync(folder);
  deepEqual([await repair(), await repair(), readdirSync(folder)], [2, 0, names]);
  await checkContents();
});

test('a block whose rows were compressed one by one is repaired', async () => {
  const { repair, checkContents } = await planted(true);
  deepEqual([await repair(), await repair()], [2, 0]);
  await checkContents();
});

test('blocks that no longer fit get a new file, whenever the power fails', async (t) => {
  const { root, folder, file, repair, checkContents } = await planted();
  useOtherZstd(t);
  const { states } = await failPowerAtEachCall({
    root,
    async work() {
      equal(await repair(), 2);
      ok(!readdirSync(folder).some((name) => file.path.endsWith(name)), 'the old file is gone');
    },
    async check({ isAfterEnd }) {
      ok((await repair()) <= (isAfterEnd ? 0 : 2));
      await checkContents();
    },
  });
  ok(states > 10, `${states} states`);
});
