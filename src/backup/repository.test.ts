// Proves: files read back as they were written, and no changed, cut, moved or foreign file is accepted.

import { deepEqual, equal, fail, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { readChain } from './chain.js';
import { catchDamage, Damage, Missing } from './errors.js';
import { chainFiles, MemoryStore, putChain, someSettings } from './fixtures/memory-store.js';
import { EncryptionKey } from './format/encryption.js';
import { databaseBytesOf, noAnchor } from './format/names.js';
import { Repository } from './repository.js';
import { wholeOf } from './store/object-store.js';

const key = new EncryptionKey('ab'.repeat(32));

for (const [kind, used] of [
  ['plain', undefined],
  ['encrypted', key],
] as const) {
  test(`${kind} files are refused when they are changed, cut, or those of another name`, async () => {
    const store = new MemoryStore();
    const repository = new Repository(store, used);
    await putChain(repository, 'S1 2-3 4-4 S4');
    const [chain] = await chainFiles(repository);
    const [[snapshot, otherSnapshot] = [], [file, otherFile] = []] = [chain?.snapshots, chain?.changes];
    ok(snapshot && otherSnapshot && file && otherFile);
    const { entries, settings, marks } = await repository.readChanges(file);
    deepEqual([settings, marks[1]], [someSettings, { index: 2, revision: 2, timeMs: 2000, untilMs: 2999 }]);
    equal(entries.length, 2);
    equal((await wholeOf(repository.readSnapshot(snapshot))).toString('latin1', 0, 2), 'S1');
    for (const [path, other, read] of [
      [file.path, otherFile.path, () => repository.readChanges(file)],
      [snapshot.path, otherSnapshot.path, () => wholeOf(repository.readSnapshot(snapshot))],
    ] as const) {
      const good = await wholeOf(store.get(path));
      const bad = [await wholeOf(store.get(other)), Buffer.concat([good, Buffer.of(0)])];
      for (let at = 0; at < good.length; at += 9)
        bad.push(good.subarray(0, at), Buffer.from(good.map((byte, i) => (i === at ? byte ^ 1 : byte))));
      for (const content of bad) {
        store.files.set(path, content);
        await rejects(read, (error) => error instanceof Damage && error.message.startsWith(path));
      }
    }
  });
}

test('encryption keeps any length, and notices a cut between two chunks', async () => {
  const chunk = 64 << 10;
  for (const length of [0, 1, chunk - 1, chunk, 2 * chunk + 1]) {
    const plain = randomBytes(length);
    const stored = await wholeOf(key.encrypt('a', [plain.subarray(0, 7), plain.subarray(7)]));
    ok((await wholeOf(key.decrypt('a', [stored.subarray(0, 5), stored.subarray(5)]))).equals(plain));
    await rejects(wholeOf(key.decrypt('a', [stored.subarray(0, -16 - (length % chunk))])), /authentication failed/);
    await rejects(wholeOf(new EncryptionKey('cd'.repeat(32)).decrypt('a', [stored])), /encrypted with a different key/);
  }
});

for (const used of [undefined, key]) {
  test(`a large snapshot is compressed ${used ? 'and encrypted' : 'for gunzip'}, and never reads back wrong`, async () => {
    const store = new MemoryStore();
    const repository = new Repository(store, used, 10_000);
    const pieces = [Buffer.alloc(50_000, 'pod'), randomBytes(300), Buffer.alloc(300, 'node')];
    const database = Buffer.concat(pieces);
    await repository.putSnapshot('chain', { index: 1, revision: 1, timeMs: 0 }, pieces, database.length);
    const [file] = await repository.snapshots('chain', fail);
    ok(file !== undefined && file.sizeBytes < 2000);
    equal(databaseBytesOf(file), database.length);
    const read = () => wholeOf(repository.readSnapshot(file));
    const [plain, good] = [await read(), await wholeOf(store.get(file.path))];
    deepEqual(plain.subarray(0, -32), database);
    if (used === undefined) deepEqual(gunzipSync(good), plain);
    for (let at = 0; at < good.length; at += 7) {
      store.files.set(file.path, good.subarray(0, at));
      await rejects(read, Damage);
      // Some gzip header fields do not affect the content.
      store.files.set(file.path, Buffer.from(good.map((byte, i) => (i === at ? byte ^ 1 : byte))));
      await read().then((content) => deepEqual(content, plain), catchDamage);
    }
    store.files.delete(file.path);
    await rejects(read, Missing);
  });
}

test("a chain's coverage includes a file that was stored while the newest one was being uploaded", async () => {
  const repository = new Repository(new MemoryStore(), undefined);
  const name = await putChain(repository, 'S1 2-3');
  const at = (index: number) => ({ index, revision: index, timeMs: index * 1000 });
  const span = (from: number, to: number) => ({ from: at(from), to: at(to), shortGaps: 0 });
  const changes = { settings: someSettings, entries: [], marks: [] };
  const file = (index: number) => ({ ...at(index), first: 4, anchor: noAnchor, sequence: 2 });
  await repository.putChanges(name, file(5), changes, [span(1, 5)]);
  await repository.putChanges(name, file(8), changes, [span(1, 3), span(7, 8)]);
  deepEqual((await readChain(repository, name)).coverage, [span(1, 5), span(7, 8)]);
});
