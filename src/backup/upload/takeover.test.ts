// Proves: chains that two members began at once become one history, and no link forms a cycle. A cluster continues
// without a key only on its own unencrypted chain.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { forcedText, forkText, historiesOf, otherClusterText, readChains } from '../chain.js';
import { MemoryStore, putChain } from '../fixtures/memory-store.js';
import { EncryptionKey } from '../format/encryption.js';
import { Repository } from '../repository.js';
import { linkChains, previousKeyId } from './takeover.js';

test('the chain that goes on follows the one that was abandoned', async () => {
  const repository = new Repository(new MemoryStore(), undefined);
  const histories = async () => historiesOf(await readChains(repository)).map((line) => line.map(({ name }) => name));
  const [current, abandoned] = [await putChain(repository, 'S1 2-9'), await putChain(repository, 'S2')];
  deepEqual(await histories(), [[current], [abandoned]]);
  await linkChains(repository, { abandoned, current });
  await linkChains(repository, { abandoned: current, current: abandoned });
  deepEqual(await histories(), [[abandoned, current]]);
});

for (const text of [forkText, forcedText, otherClusterText])
  test(`no link leads to a chain that was left because ${text}`, async () => {
    const repository = new Repository(new MemoryStore(), undefined);
    const [abandoned, current] = [await putChain(repository, 'S1 2-9'), await putChain(repository, 'S2')];
    await repository.beginChain(current, { follows: '', reason: `${abandoned}: ${text}` });
    await linkChains(repository, { abandoned, current });
    deepEqual(historiesOf(await readChains(repository)).length, 2);
  });

test('a plain chain of an earlier cluster with the same ID does not hide an encrypted one', async () => {
  const [store, key] = [new MemoryStore(), new EncryptionKey('ab')];
  const repository = new Repository(store, undefined);
  const previous = await putChain(repository, 'S1');
  await putChain(new Repository(store, key), 'S2', { cluster: 'c2' });
  const keyIdIf = (isOurs: boolean) => previousKeyId({ repository }, { previous, isOurs, reason: '', lacksLog: false });
  deepEqual([await keyIdIf(true), await keyIdIf(false)], ['', key.id]);
});
