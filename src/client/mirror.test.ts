// Proves: a mirror equals what is in the cluster, also after it was cut off while changes were compacted.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { Relay } from '../testing/relay.js';
import { Channel } from './channel/channel.js';
import { ObservedChannel } from './fixtures/observed-channel.js';
import { unhandledDuring } from './fixtures/unhandled.js';
import { connect, Etcd, isClientClosed, type Mirror } from './index.js';

const { member, etcd } = await startTestedClient();

const textsOf = (mirror: Mirror) => Object.fromEntries([...mirror].map(([key, pair]) => [key, pair.text()]));

test('a mirror lists, and then follows', async () => {
  await etcd.put('config/colour', 'blue');
  await etcd.put('other', '');
  using config = etcd.mirror({ prefix: 'config/' });
  await config.ready;
  deepEqual(textsOf(config), { 'config/colour': 'blue' });
  const changes: string[] = [];
  config.on('change', ({ type, key, previous }) => changes.push(`${type} ${key} ${previous?.text()}`));
  await etcd.put('config/size', 'large');
  const { revision } = await etcd.delete('config/colour');
  await config.reached(revision);
  deepEqual(textsOf(config), { 'config/size': 'large' });
  deepEqual([config.size, config.has('config/colour'), config.get('config/size')?.version], [1, false, 1]);
  deepEqual(changes, ['put config/size undefined', 'delete config/colour blue']);
});

test('a mirror that was cut off during a compaction lists again, and reports only what is different', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  for (const key of ['kept', 'changed', 'gone']) await etcd.put(`again/${key}`, '1');
  using mirror = behind.mirror({ prefix: 'again/' });
  await mirror.ready;
  const changes: string[] = [];
  mirror.on('change', ({ type, key }) => changes.push(`${type} ${key}`));
  relay.stick();
  await etcd.delete('again/gone');
  await etcd.put('again/changed', '2');
  const { revision } = await etcd.put('again/new', '1');
  await etcd.compact(revision);
  relay.unstick();
  await mirror.reached(revision);
  deepEqual(textsOf(mirror), { 'again/changed': '2', 'again/kept': '1', 'again/new': '1' });
  deepEqual(changes.toSorted(), ['delete again/gone', 'put again/changed', 'put again/new']);
});

test('a mirror never shows a part of a transaction', async () => {
  using mirror = etcd.mirror({ prefix: 'whole/' });
  await mirror.ready;
  const seen = new Set<string>();
  mirror.on('change', () => seen.add([...new Set([...mirror.values()].map((pair) => pair.text()))].join()));
  for (let round = 1; round <= 10; round++) {
    const puts = Array.from({ length: 100 }, (_, i) => etcd.at(`whole/${i}`).put(`${round}`));
    const { revision } = await etcd
      .txn()
      .then(...puts)
      .commit();
    await mirror.reached(revision);
    deepEqual([mirror.size, mirror.get('whole/99')?.text(), mirror.revision], [100, `${round}`, revision]);
  }
  deepEqual([...seen], ['1', '2', '3', '4', '5', '6', '7', '8', '9', '10']);
});

test('a mirror also reaches changes that have not touched its keys', async () => {
  await etcd.put('quiet/a', '1');
  using mirror = etcd.mirror({ prefix: 'quiet/' });
  await mirror.ready;
  await etcd.put('elsewhere', 'x');
  const nothing = await etcd.delete('quiet/nothing-there');
  await mirror.reached(nothing.revision);
  ok(mirror.revision >= nothing.revision);
  // A new watch, and then changes of both kinds.
  using other = etcd.watch('another');
  await other.ready;
  for (let i = 2; i < 20; i++) {
    const { revision } = await etcd.put(i % 3 === 0 ? 'quiet/a' : 'elsewhere', `${i}`);
    await mirror.reached(revision);
    equal(mirror.get('quiet/a')?.text(), `${Math.max(1, i - (i % 3))}`);
  }
  await rejects(mirror.reached(Number.MAX_SAFE_INTEGER, { timeoutMs: 10 }), /deadline exceeded/);
});

test('a mirror lists again if nobody says how far its watch is, as behind a proxy', async () => {
  const channel = new ObservedChannel(
    new Channel({ endpoints: member.clientUrl }),
    () => {},
    (response) => !('watchId' in response && response.watchId === -1),
  );
  await using behind = new Etcd(channel);
  using mirror = behind.mirror({ prefix: 'proxied/' });
  await mirror.ready;
  const { revision } = await etcd.put('elsewhere', 'x');
  await mirror.reached(revision);
  ok(mirror.revision >= revision);
});

test('a listener that throws neither ends a mirror nor holds up the others', async () => {
  using mirror = etcd.mirror({ prefix: 'thrown/' });
  await mirror.ready;
  mirror.on('change', ({ pair }) => JSON.parse(pair?.text() ?? ''));
  const errors = await unhandledDuring(async () => {
    for (const value of ['1', 'not json', '3']) {
      const { revision } = await etcd.put('thrown/a', value);
      await mirror.reached(revision);
      equal(mirror.get('thrown/a')?.text(), value);
    }
  });
  equal(errors.length, 1);
});

test('a collection is mirrored by its own keys, with its own values', async () => {
  const users = etcd.collection<{ name: string }>('users/');
  await users.put('ada', { name: 'Ada' });
  using mirror = users.mirror({ prefix: '' });
  await mirror.ready;
  equal(mirror.get('ada')?.value.name, 'Ada');
  ok(!mirror.has('users/ada'));
});

test('a mirror ends quietly with its client', async () => {
  await using client = connect(member.clientUrl);
  const mirror = client.mirror({ prefix: 'config/' });
  await mirror.ready;
  const { revision } = await etcd.put('config/size', 'large');
  await mirror.reached(revision);
  const failed = rejects(mirror.reached(revision + 1), /the mirror was closed/);
  await client.close();
  await failed;
  equal(mirror.get('config/size')?.text(), 'large');
  await rejects(client.mirror({ prefix: '' }).ready, /the mirror was closed/);
  await rejects(client.mirror({ prefix: '' }).reached(1), /the mirror was closed/);
  await rejects(client.mirror({ prefix: '' }).ready, isClientClosed);
});

test('a mirror also ends quietly with its signal', async () => {
  const stop = new AbortController();
  const mirror = etcd.mirror({ prefix: 'config/' }, { signal: stop.signal });
  await mirror.ready;
  const failed = rejects(mirror.reached(Number.MAX_SAFE_INTEGER), /aborted/);
  stop.abort();
  await failed;
});

test('a bad value names its key, and can be ignored in favor of the last good one', async () => {
  const rates = etcd.collection<number>('rates/');
  await etcd.put('rates/never', '{');
  await rates.put('kept', 1);
  await rates.put('recreated', 2);
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  using plain = rates.mirror({ prefix: '' });
  using careful = behind.collection<number>('rates/').mirror({ prefix: '' }, { keepLastGood: true });
  const events: string[] = [];
  careful.on('invalid', (cause, pair) => events.push(`${(cause as Error).name} ${pair.key}`));
  careful.on('change', ({ type, key, isLast }) => events.push(`${type} ${key} ${isLast}`));
  await Promise.all([plain.ready, careful.ready]);
  await rejects(async () => plain.get('never')?.value, { name: 'SyntaxError', message: /^the value of 'never': / });
  const values = () => Object.fromEntries([...careful].map(([key, pair]) => [key, pair.value]));
  deepEqual(events.splice(0), ['put kept true', 'put recreated true', 'SyntaxError never']);

  const writes = [etcd.at('rates/new').put('3'), etcd.at('rates/kept').put('oops'), etcd.at('rates/never').delete()];
  await careful.reached(
    (
      await etcd
        .txn()
        .then(...writes)
        .commit()
    ).revision,
  );
  deepEqual(values(), { kept: 1, recreated: 2, new: 3 });
  deepEqual(events.splice(0), ['put new true', 'SyntaxError kept']);

  relay.stick();
  await etcd.delete('rates/recreated');
  await etcd.put('rates/recreated', 'oops');
  const { revision } = await etcd.put('other', '');
  await etcd.compact(revision);
  relay.unstick();
  await careful.reached(revision);
  deepEqual(values(), { kept: 1, new: 3 });
});
