// Proves: given a parent or child of a backup location, the error suggests the right one.
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStore } from './fixtures/memory-store.js';
import { chainName } from './format/names.js';
import { requireChains, suggestLocation } from './nearby-locations.js';
import { Repository } from './repository.js';

const chain = chainName(0, 'c1', '0000');

function storeAt(name: string, ...paths: string[]): MemoryStore {
  const store = Object.assign(new MemoryStore(), { name });
  for (const path of paths) store.files.set(path, Buffer.alloc(0));
  return store;
}

test('places below are named', async () => {
  const store = storeAt('s3://bucket', `etcd/${chain}/chain.json`, `more/prod/${chain}/chain.json`, 'photos/a.jpg');
  await rejects(requireChains(new Repository(store, undefined)), {
    message: 'there is no backup in s3://bucket. Try a location inside it: s3://bucket/etcd, s3://bucket/more/prod',
  });
  equal(await suggestLocation(storeAt('/mnt', 'photos/a.jpg')), '');
});

test('the folders of a chain lead to its place', async () => {
  for (const inside of ['', '/snapshots'])
    equal(
      await suggestLocation(storeAt(`/mnt/bk/${chain}${inside}`)),
      `That folder belongs to a chain. Use the parent location: /mnt/bk --chain ${chain}`,
    );
});
