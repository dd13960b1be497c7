// Proves: chains that two members began at once become one history, and no link makes a circle.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { historiesOf, readChains } from '../chain.js';
import { MemoryStore, putChain } from '../fixtures/memory-store.js';
import { Repository } from '../repository.js';
import { linkChains } from './takeover.js';

test('the chain that goes on follows the one that was abandoned', async () => {
  const repository = new Repository(new MemoryStore(), undefined);
  const histories = async () => historiesOf(await readChains(repository)).map((line) => line.map(({ name }) => name));
  const [current, abandoned] = [await putChain(repository, 'S1 2-9'), await putChain(repository, 'S2')];
  deepEqual(await histories(), [[current], [abandoned]]);
  await linkChains(repository, abandoned, current);
  await linkChains(repository, current, abandoned);
  deepEqual(await histories(), [[abandoned, current]]);
});
