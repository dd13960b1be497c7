// Proves: code in an stm call sees a state that no other client changes, whatever the others do.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../../host/fixtures/member.js';
import { Channel } from '../channel/channel.js';
import { connect, Etcd, type Interceptor, type Stm } from '../index.js';

const { member, etcd, access } = await startTestedClient();

test('money moves between accounts, and none is lost or made', async () => {
  const accounts = etcd.collection<number>('accounts/');
  const names = ['ada', 'bob', 'eve'];
  for (const name of names) await accounts.put(name, 100);
  const move = (i: number) =>
    etcd.stm(async (stm) => {
      const balances = await Promise.all(names.map(async (name) => (await stm.get(accounts.at(name))) ?? 0));
      equal(
        balances.reduce((sum, balance) => sum + balance),
        300,
      );
      const [from, to] = [i % 3, (i + 1) % 3];
      stm.put(accounts.at(names[from] as string), (balances[from] as number) - i);
      stm.put(accounts.at(names[to] as string), (balances[to] as number) + i);
    });
  await Promise.all(Array.from({ length: 12 }, (_, i) => move(i)));
  const ends = await Promise.all(names.map(async (name) => (await accounts.get(name))?.value));
  deepEqual(ends, [100 + 26 - 18, 100 + 18 - 22, 100 + 22 - 26]);
});

for (const isolation of ['serializable', 'repeatableReads'] as const) {
  test(`with ${isolation}, code runs again if what it has read was changed`, async () => {
    const notes = etcd.collection<string>('notes/');
    await notes.put('read', 'old');
    let runs = 0;
    const seen = await etcd.stm(
      async (stm) => {
        const value = await stm.get(notes.at('read'));
        if (++runs === 1) await notes.put('read', 'new');
        stm.put(notes.at('written'), `after ${value}`);
        return stm.get(notes.at('written'));
      },
      { isolation },
    );
    deepEqual([runs, seen], [2, 'after new']);
  });
}

test('a deleted key is gone for the code that has deleted it', async () => {
  await etcd.put('doomed', '1');
  await etcd.stm(async (stm) => {
    stm.delete(etcd.at('doomed'));
    equal(await stm.get(etcd.at('doomed')), undefined);
  });
  equal(await etcd.get('doomed'), undefined);
});

test('code that fails writes nothing', async () => {
  const failing = etcd.stm((stm) => {
    stm.put(etcd.at('never'), '1');
    throw new Error('changed my mind');
  });
  await rejects(failing, /changed my mind/);
  equal(await etcd.get('never'), undefined);
});

test('a key may be as long as the cluster allows', async () => {
  const key = 'long'.repeat(100_000);
  await etcd.stm((stm) => stm.put(etcd.at(key), 'x'));
  equal(await etcd.stm((stm) => stm.get(etcd.at(key)).then((value) => value?.length)), 1);
});

test('overlapping reads of one key do not hide a change between them', async () => {
  const counters = etcd.collection<number>('overlap/');
  await counters.put('n', 0);
  let calls = 0;
  let changed: Promise<unknown> | undefined;
  const channel = new Channel({ ...access, ...access.auth, endpoints: member.clientUrl });
  const call: typeof channel.call = async (method, request, options) => {
    if (++calls > 1) await changed;
    const response = channel.call(method, request, options);
    changed ??= response.then(() => counters.put('n', 10));
    return response;
  };
  await using client = new Etcd({ call, open: channel.open.bind(channel), close: () => channel.close() });
  await client.stm(
    async (stm) => {
      const [n = 0] = await Promise.all([stm.get(counters.at('n')), stm.get(counters.at('n'))]);
      stm.put(counters.at('n'), n + 1);
    },
    { isolation: 'repeatableReads' },
  );
  equal((await counters.get('n'))?.value, 11);
});

test('a value that cannot be decoded counts as read', async () => {
  const numbers = etcd.collection<number>('invalid/');
  await etcd.put('invalid/n', 'not JSON');
  await etcd.stm(async (stm) => {
    const n = await stm.get(numbers.at('n')).catch(() => numbers.put('n', 7).then(() => 0));
    stm.put(numbers.at('copy'), n ?? 0);
  });
  equal((await numbers.get('copy'))?.value, 7);
});

test('puts of unread keys can fill a whole transaction', async () => {
  await etcd.stm((stm) => stm.put(etcd.at('blind/0'), 'x'.repeat(900_000)));
  await etcd.stm((stm) => {
    for (let at = 0; at < 128; at++) stm.put(etcd.at(`blind/${at}`), 'x'.repeat(8_000));
  });
  equal(await etcd.count({ prefix: 'blind/' }), 128);
});

test('a put of an unread key keeps the lease of a key that is created or deleted just before the commit', async () => {
  await using lease = await etcd.lease(60);
  let interfere: (() => Promise<unknown>) | undefined;
  const beforeWrite: Interceptor = (next) => async (call) => {
    if ((call.message as { success?: { requestPut?: object }[] } | undefined)?.success?.[0]?.requestPut) {
      await interfere?.();
      interfere = undefined;
    }
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [beforeWrite] });
  for (const reads of [false, true])
    for (const id of [lease.id, 0n]) {
      interfere = () => (id ? etcd.put('raced', 'other', { lease }) : etcd.delete('raced'));
      await client.stm(async (stm) => {
        if (reads) await stm.get(etcd.at('unrelated'));
        stm.put(etcd.at('raced'), 'ours');
      });
      const pair = await etcd.get('raced');
      deepEqual([interfere, pair?.text(), pair?.lease], [undefined, 'ours', id]);
      if (!id) await etcd.delete('raced');
    }
});

test('ignoreLease: false on the stm applies to its puts', async () => {
  await etcd.put('detached', '', { ttlSeconds: 60 });
  await etcd.stm((stm) => stm.put(etcd.at('detached'), ''), { ignoreLease: false } as object);
  equal((await etcd.get('detached'))?.lease, 0n);
});

test('an stm rejects a range', async () => {
  const range = etcd.at({ prefix: 'range/' }) as never;
  const uses = [(stm: Stm) => stm.delete(range), (stm: Stm) => stm.get(range), (stm: Stm) => stm.put(range, '')];
  for (const use of uses) await rejects(etcd.stm<unknown>(use), /^TypeError: an stm takes references to single keys/);
});
