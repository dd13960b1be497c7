// Proves: from any member list, `reconcile members` removes exactly the surplus pods, and a second run removes nothing.
import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.js';
import type { Etcd } from '../../client/etcd.js';
import { ordinalOf, podsToKeep, removeSurplus } from './members.js';

test('the member list ends as the StatefulSet says, even if a removal has no effect', async () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = new Random(seed);
    const others = ['db-1', 'db-2', 'db-3', 'db-10', 'db-2-3', 'other-4'].filter(() => random.oneIn(2));
    const hosts = random.shuffle(['db-0', ...others]);
    let members = hosts.map((name, at) => ({
      id: BigInt(at + 1),
      name,
      peerUrls: [`http://${name}.svc:2380`],
      clientUrls: [],
    }));
    const remove = async (id: bigint) => {
      if (!random.oneIn(4)) members = members.filter((member) => member.id !== id);
    };
    const etcd = { cluster: { members: async () => members, remove } } as unknown as Etcd;
    const replicas = 1 + random.below(4);
    const reconcile = async () => {
      const removed = [];
      for await (const { name } of removeSurplus(etcd, (host) => (ordinalOf(host, 'db') ?? -1) >= replicas))
        removed.push(name);
      return removed;
    };
    await reconcile();
    const staying = [...['db-0', 'db-1', 'db-2', 'db-3'].slice(0, replicas), 'db-2-3', 'other-4'];
    deepEqual(
      members.map(({ name }) => name),
      hosts.filter((host) => staying.includes(host)),
      `seed ${seed}`,
    );
    deepEqual(await reconcile(), [], `seed ${seed}`);
  }
});

test('members that a scale-up needs again are kept, also after another was removed', async () => {
  let members = ['db-3', 'db-2', 'db-1', 'db-0'].map((name, at) => ({
    id: BigInt(at + 1),
    name,
    peerUrls: [`http://${name}.svc:2380`],
    clientUrls: [],
  }));
  let [known, actual] = [1, 1];
  const remove = async (id: bigint) => {
    members = members.filter((member) => member.id !== id);
    actual = 3;
  };
  const reread = async () => {
    known = actual;
  };
  const etcd = { cluster: { members: async () => members, remove } } as unknown as Etcd;
  const removed = [];
  for await (const { name } of removeSurplus(etcd, (host) => (ordinalOf(host, 'db') ?? -1) >= known, reread))
    removed.push(name);
  deepEqual(removed, ['db-3']);
});

test('a StatefulSet that is missing or scaled to zero makes no voter surplus', () => {
  throws(() => podsToKeep('db', undefined, false), /there is no StatefulSet db/);
  deepEqual([podsToKeep('db', 0, false), podsToKeep('db', 0, true), podsToKeep('db', 2, false)], [Infinity, 0, 2]);
});
