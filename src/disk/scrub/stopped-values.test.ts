// Proves: a damaged block is rebuilt from a peer's revisions, whatever the peer's block boundaries, and is confirmed
// only by its own surviving bytes.

import { deepEqual, equal, fail, ok } from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Random } from '../../base/random.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { decodeRevisions, encodeRevisions, readRevisions } from '../../repair/rebuild/revisions.js';
import { similarValue } from '../fixtures/blocks.js';
import { catalogIn } from '../values/catalog-entries.js';
import { committed, openStoredValues } from '../values/stored-values.js';
import { StoppedValues } from './stopped-values.js';

const last = 60;
const options = { onFatal: (cause: unknown) => ok(false, String(cause)) };
const everything = { from: { main: 0, sub: 0 }, to: { main: last + 1, sub: 0 } };
const pageOf = (values: ValueStore, range = everything) =>
  readRevisions({ values, revision: last, compactedRevision: 0 }, range);

/** Returns values that do not shrink. Those of another seed have the same lengths. */
const noise = (seed: number) => (main: number) => new Random(100 * seed + main).bytes(160);

function fill<Values extends ValueStore>(values: Values, dropped: readonly number[], valueAt = noise(1)): Values {
  for (let main = 2; main <= last; main++) values.append(main, 0, main % 7 === 0, valueAt(main));
  for (const main of dropped) values.drop(main, 0, main % 7 === 0);
  return values;
}

async function stored(t: TestContext, dropped: readonly number[], harm: (bytes: Buffer) => void) {
  const folder = mkdtempSync(join(tmpdir(), 'stopped-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const values = fill(openStoredValues(folder, options), dropped);
  await committed(values);
  await values.close();
  const path = join(folder, readdirSync(folder).find((name) => name.endsWith('.values')) ?? '');
  const bytes = readFileSync(path);
  harm(bytes);
  writeFileSync(path, bytes);
  const examine = async () => {
    const stopped = new StoppedValues(folder, join(folder, 'copies'));
    await stopped.examine({ cause: 'values', path, error: '' }, new Set());
    return stopped;
  };
  return { folder, examine };
}

const cases: [string, number[], (bytes: Buffer) => void, boolean][] = [
  ['a changed value', [], (bytes) => bytes.write('#', 100), true],
  ['a changed header', [], (bytes) => bytes.fill(1, 0, 8), true],
  ['a changed last block', [], (bytes) => bytes.write('#', bytes.length - 1), true],
  ['a lost sector', [], (bytes) => bytes.fill(0, 0, 512), false],
  ['a block with compacted rows', [2, 5, 6], (bytes) => bytes.write('#', 300), false],
];

for (const [name, dropped, harm, isProven] of cases) {
  test(`${name} is rewritten`, async (t) => {
    const { folder, examine } = await stored(t, dropped, harm);
    const [block, ...others] = (await examine()).damagedBlocks;
    ok(block !== undefined && others.length === 0);
    const from = (values: ValueStore) => {
      const sent = decodeRevisions(encodeRevisions(pageOf(values, block.range)));
      return sent && block.candidateFrom(sent);
    };
    equal(from(fill(new MemoryValues(), dropped, noise(2)))?.isProven, false);
    equal(from(fill(new MemoryValues(), [...dropped, 3, last - 1])), undefined);
    const peer = fill(new MemoryValues(), dropped);
    const candidate = from(peer);
    equal(candidate?.isProven, isProven);
    ok(block.rewrite(candidate.bytes));
    equal((await examine()).damage, undefined);
    const values = openStoredValues(folder, options);
    deepEqual(pageOf(values), pageOf(peer));
    deepEqual(values.get(4, 0), peer.get(4, 0));
    await values.close();
  });
}

test('a damaged member supplies its other blocks, and can read them without its catalog', async (t) => {
  const one = await stored(t, [2, 50], (bytes) => bytes.write('#', 100));
  const other = await stored(t, [2, 50], (bytes) => bytes.write('#', bytes.length - 1));
  const [first, second] = [await one.examine(), await other.examine()];
  for (const [
    {
      damagedBlocks: [block],
    },
    peer,
  ] of [
    [first, second],
    [second, first],
  ] as const) {
    const revisions = block && peer.revisions(block.range);
    equal(revisions && block.candidateFrom(revisions)?.isProven, true);
  }
  rmSync(catalogIn(one.folder));
  const bare = await one.examine();
  deepEqual([bare.damagedBlocks, bare.newest?.main], [[], last]);
  equal([...bare.pages()].flat()[0]?.main, first.damagedBlocks[0]?.range.to.main);
});

test('blocks of a compressed file are rewritten, and one copy of its dictionary from the other', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'stopped-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const valueAt = (main: number) => similarValue(`${main}`);
  const values = fill(openStoredValues(folder, options), [2], valueAt);
  await new Promise((resolve) => values.defragment(resolve));
  values.drop(4, 0, false);
  await committed(values);
  const { path, index } = values.files?.all[0] ?? fail();
  await values.close();
  const [intact, peer] = [readFileSync(path), fill(new MemoryValues(), [2, 4], valueAt)];
  const examine = async (...harmed: number[]) => {
    if (harmed.length > 0)
      writeFileSync(
        path,
        intact.map((byte, at) => (harmed.includes(at) ? ~byte : byte)),
      );
    const stopped = new StoppedValues(folder, join(folder, 'copies'));
    await stopped.examine({ cause: 'values', path, error: '' }, new Set());
    return stopped;
  };
  const lost = await examine(20, index.dictionaryBytes - 1);
  deepEqual([lost.damage?.path, lost.damagedBlocks], [path, []]);
  const proofs = (await examine(20, index.offsetOf(0) + 24, index.offsetOf(3) + 24)).damagedBlocks.map((block) => {
    const candidate = block.candidateFrom(pageOf(peer, block.range));
    ok(candidate && block.rewrite(candidate.bytes));
    return candidate.isProven;
  });
  deepEqual([proofs, (await examine()).damage], [[true, false, true], undefined]);
  const again = openStoredValues(folder, options);
  deepEqual(pageOf(again), pageOf(peer));
  await again.close();
  rmSync(catalogIn(folder));
  equal((await examine()).newest?.main, last);
});
