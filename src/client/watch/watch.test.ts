// Proves: a watch reports each change exactly once, whatever happens to connections and members, ends when it is told
// to, and says so when it cannot go on. Each complaint that users of other clients have about watches is a test here.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startTestedClient, startTestedMember } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { Channel } from '../channel/channel.js';
import { ObservedChannel } from '../fixtures/observed-channel.js';
import { type Change, connect, Etcd, EtcdError, type Watch, WatchCompactedError } from '../index.js';

const { member, etcd } = await startTestedClient();

async function take(changes: AsyncIterator<Change, undefined>, count: number): Promise<Change[]> {
  const taken: Change[] = [];
  while (taken.length < count) {
    const { value } = await changes.next();
    if (value === undefined) break;
    taken.push(value);
  }
  return taken;
}

const brief = ({ type, key, pair }: Change) => `${type} ${key} ${pair?.text() ?? ''}`.trim();

test('changes arrive in order, with the pairs before them', async () => {
  const watch = etcd.watch({ prefix: 'config/' }, { previous: true });
  const first = await watch.ready;
  const { revision } = await etcd.put('config/colour', 'blue');
  equal(revision, first);
  await etcd.put('other', '');
  await etcd.put('config/colour', 'green');
  await etcd.delete('config/colour');
  const changes = await take(watch, 3);
  deepEqual(changes.map(brief), ['put config/colour blue', 'put config/colour green', 'delete config/colour']);
  deepEqual(
    changes.map(({ previous }) => previous?.text()),
    [undefined, 'blue', 'green'],
  );
  deepEqual(
    changes.map((change) => change.revision),
    [revision, revision + 2, revision + 3],
  );
  watch.close();
});

test('a watch tells when its reader is done with a revision, also if that holds nothing for it', async () => {
  using watch = etcd.watch({ prefix: 'done/' });
  await watch.ready;
  const seen: string[] = [];
  const reading = (async () => {
    for await (const { key, isLast } of watch) seen.push(`${key} ${isLast}`);
  })();
  const both = etcd.txn().then(etcd.at('done/a').put('1'), etcd.at('done/b').put('1'));
  await watch.reached((await both.commit()).revision);
  deepEqual(seen, ['done/a false', 'done/b true']);
  const { revision } = await etcd.put('elsewhere', '');
  await watch.reached(revision);
  ok(watch.revision >= revision);
  await rejects(watch.reached(Number.MAX_SAFE_INTEGER, { timeoutMs: 10 }), /deadline exceeded/);
  const waiting = rejects(watch.reached(Number.MAX_SAFE_INTEGER), /the watch was closed/);
  watch.close();
  await Promise.all([waiting, reading]);
  await watch.reached(revision);
  await rejects(watch.reached(Number.MAX_SAFE_INTEGER), /the watch was closed/);
});

test('a watch can begin in the past, and report only puts or only deletions', async () => {
  const { revision } = await etcd.put('past', '1');
  await etcd.delete('past');
  await etcd.put('past', '2');
  for (const [only, expected] of [
    ['put', ['put past 1', 'put past 2']],
    ['delete', ['delete past']],
  ] as const) {
    const watch = etcd.watch('past', { revision, only });
    deepEqual((await take(watch, expected.length)).map(brief), expected);
    watch.close();
  }
});

test('a loop ends with break, with close, and with an abort that it reports', async () => {
  await etcd.put('loop', '');
  for await (const { key } of etcd.watch('loop', { revision: 1 })) {
    equal(key, 'loop');
    break;
  }
  const closed = etcd.watch('loop');
  const end = closed.next();
  closed.close();
  deepEqual(await end, { value: undefined, done: true });

  const controller = new AbortController();
  const aborted = etcd.watch('loop', { signal: controller.signal });
  const failed = rejects(aborted.next(), /enough/);
  controller.abort(new Error('enough'));
  await failed;
  deepEqual(await aborted.next(), { value: undefined, done: true });
  await rejects(etcd.watch('loop', { signal: controller.signal }).next(), /enough/);
});

test('ending a watch does not wait for a server that hangs', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  const watch = behind.watch('hang');
  await watch.ready;
  relay.stick();
  const waiting = watch.next();
  deepEqual(await watch.return(), { value: undefined, done: true });
  deepEqual(await waiting, { value: undefined, done: true });
});

test('a watch does not die in silence when its server hangs, but goes on with another', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using client = connect([relay.url, member.clientUrl], { order: 'given', keepaliveTimeoutMs: 100 });
  const watch = client.watch('silence');
  await watch.ready;
  await etcd.put('silence', '1');
  deepEqual((await take(watch, 1)).map(brief), ['put silence 1']);
  relay.stick();
  await etcd.put('silence', '2');
  deepEqual((await take(watch, 1)).map(brief), ['put silence 2']);
});

test('many watches begin in one batch, on one stream', async () => {
  const log: string[] = [];
  const channel = new ObservedChannel(
    new Channel({ endpoints: member.clientUrl }),
    (request) => log.push(Object.keys(request)[0] as string),
    () => log.push('response') > 0,
  );
  await using many = new Etcd(channel);
  const watches = Array.from({ length: 100 }, (_, i) => many.watch(`batch/${i}`, { revision: 1 }));
  await Promise.all(watches.map(({ ready }) => ready));
  equal(log.lastIndexOf('createRequest'), 99);
  equal(log.indexOf('response'), 100);
  await etcd.put('batch/7', 'x');
  deepEqual((await take(watches[7] as (typeof watches)[0], 1)).map(brief), ['put batch/7 x']);
});

test('one question finds the beginning of all watches of a turn, also if the first may not be read', async () => {
  const requested: string[] = [];
  const channel = new Channel({ endpoints: member.clientUrl });
  const call: typeof channel.call = (method, request, options) => {
    const key = new TextDecoder().decode((request as unknown as { key: Uint8Array }).key);
    requested.push(key);
    return key === 'secret' ? Promise.reject(EtcdError.of('permissionDenied')) : channel.call(method, request, options);
  };
  await using client = new Etcd({ call, open: channel.open.bind(channel), close: () => channel.close() });
  const secret = client.watch('secret');
  const watches = Array.from({ length: 50 }, (_, i) => client.watch(`open/${i}`));
  await rejects(secret.ready, /permission denied/);
  await Promise.all(watches.map(({ ready }) => ready));
  deepEqual(requested, ['secret', 'open/0']);
  await etcd.put('open/49', 'x');
  deepEqual((await take(watches[49] as Watch, 1)).map(brief), ['put open/49 x']);
});

test('connections that break again and again cost no change, and repeat none', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  const watches = ['cut/', 'cut/a'].map((prefix) => behind.watch({ prefix }));
  await Promise.all(watches.map(({ ready }) => ready));
  const count = 60;
  const expected = Array.from({ length: count }, (_, i) => `put cut/a${i} ${i}`);
  const all = Promise.all(watches.map((watch) => take(watch, count)));
  for (let i = 0; i < count; i++) {
    await etcd.put(`cut/a${i}`, `${i}`);
    if (i % 5 === 0) relay.cut();
  }
  for (const changes of await all) deepEqual(changes.map(brief), expected);
});

test('a connection that breaks within a large transaction costs none of it', async () => {
  using relay = await Relay.to(member.clientUrl);
  let isLost = false;
  let losses = 0;
  const channel = new ObservedChannel(
    new Channel({ endpoints: relay.url }),
    // A watch asks for fragments by itself only if it starts or resumes at a revision.
    (request) => Object.assign((request as { createRequest?: object }).createRequest ?? {}, { fragment: true }),
    (response) => {
      const { created, fragment } = response as { created: boolean; fragment: boolean };
      if (created) isLost = false;
      const isSeen = !isLost;
      if (fragment && isSeen && losses < 2) {
        // What the socket still holds counts as lost.
        isLost = true;
        losses++;
        relay.cut();
      }
      return isSeen;
    },
  );
  await using behind = new Etcd(channel);
  // With the pairs before them, the events of one transaction are larger than a response.
  const watch = behind.watch({ prefix: 'large/' }, { previous: true });
  await watch.ready;
  const keys = Array.from({ length: 10 }, (_, i) => `large/${i}`);
  const value = 'x'.repeat(140_000);
  const putAll = () =>
    etcd
      .txn()
      .then(...keys.map((key) => etcd.at(key).put(value)))
      .commit();
  await putAll();
  await putAll();
  await etcd.put('large/last', '');
  deepEqual(
    (await take(watch, 21)).map(({ key }) => key),
    [...keys, ...keys, 'large/last'],
  );
  ok(losses > 0, 'the response had fragments');
});

test('a watch survives the restart of its member', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-watch-'));
  const first = await startTestedMember({ dir });
  const client = connect(first.clientUrl);
  const watch = client.watch({ prefix: '' });
  await watch.ready;
  await client.put('before', '');
  await first.close();
  const second = await startTestedMember({ dir, url: first.clientUrl });
  const writer = connect(second.clientUrl);
  await writer.put('after', '');
  deepEqual((await take(watch, 2)).map(brief), ['put before', 'put after']);
  await Promise.all([client.close(), writer.close()]);
  await second.close();
  rmSync(dir, { recursive: true });
});

test('a reader that falls behind costs limited memory and no change', async () => {
  let heldBytes = 0;
  let heldBytesMost = 0;
  let cancels = 0;
  const channel = new ObservedChannel(
    new Channel({ endpoints: member.clientUrl }),
    (request) => {
      if ('cancelRequest' in request) cancels++;
    },
    (response) => {
      const { events } = response as { events: readonly { kv: { value: Uint8Array } }[] };
      for (const { kv } of events) heldBytes += kv.value.length;
      heldBytesMost = Math.max(heldBytesMost, heldBytes);
      return true;
    },
  );
  await using slow = new Etcd(channel);
  const watch = slow.watch({ prefix: 'slow/' });
  await watch.ready;
  const value = 'x'.repeat(500_000);
  for (let i = 0; i < 30; i++) await etcd.put(`slow/${i}`, value);
  const keys: string[] = [];
  for await (const { key, pair } of watch) {
    heldBytes -= pair?.valueBytes.length ?? 0;
    keys.push(key);
    if (keys.length === 30) break;
  }
  deepEqual(
    keys,
    Array.from({ length: 30 }, (_, i) => `slow/${i}`),
  );
  ok(cancels > 1, 'the server was told to stop');
  ok(heldBytesMost < 12_000_000, `held ${heldBytesMost} bytes`);
});

test('a watch that needs compacted changes says from where it could go on', async () => {
  await etcd.put('old', '1');
  const { revision } = await etcd.put('old', '2');
  await etcd.compact(revision);
  const watch = etcd.watch('old', { revision: 1 });
  await rejects(watch.next(), (cause) => {
    ok(cause instanceof WatchCompactedError);
    equal(cause.revision, revision);
    return cause.is('compacted');
  });
  deepEqual(await watch.next(), { value: undefined, done: true });
});

test('closing the client ends its loops, and later ones are refused', async () => {
  await using client = connect(member.clientUrl);
  const watch = client.watch('x');
  const following = client.follow('x');
  await watch.ready;
  const ends = [
    watch.next(),
    following
      .next()
      .then(() => following.next())
      .then(() => following.next()),
  ];
  await client.close();
  for (const { done } of await Promise.all(ends)) equal(done, true);
  await rejects(client.watch('x').next(), /the client is closed/);
});

test('a watch ends if its client can make no more calls', async () => {
  const channel = new Channel({ endpoints: member.clientUrl });
  const watch = new Etcd(channel).watch('x');
  await watch.ready;
  channel.close();
  deepEqual(await watch.next(), { value: undefined, done: true });
});

test('a watch that the server cancels without a reason begins again where it was', async () => {
  let isCanceled = false;
  const channel = new ObservedChannel(
    new Channel({ endpoints: member.clientUrl }),
    () => {},
    (response) => {
      // The server's message becomes the one that a proxy sends.
      if (!isCanceled && 'events' in response && (response.events as readonly unknown[]).length > 0) {
        isCanceled = true;
        Object.assign(response, { canceled: true, events: [] });
      }
      return true;
    },
  );
  await using client = new Etcd(channel);
  const watch = client.watch('canceled');
  await watch.ready;
  await etcd.put('canceled', '1');
  await etcd.put('canceled', '2');
  deepEqual((await take(watch, 2)).map(brief), ['put canceled 1', 'put canceled 2']);
});

test('the revision of an aborted watch does not cover the changes that it discarded', async () => {
  const { revision } = await etcd.put('checkpoint', '1');
  await etcd.put('checkpoint', '2');
  const stop = new AbortController();
  const watch = etcd.watch('checkpoint', { revision, signal: stop.signal });
  await rejects(async () => {
    for await (const _ of watch) stop.abort(new Error('enough'));
  }, /enough/);
  equal(watch.revision, revision);
  await rejects(watch.reached(revision + 1), /enough/);
});

test('waiting for a revision does not end a quiet watch that a compaction has passed', async () => {
  await using client = connect(member.clientUrl);
  using watch = client.watch('quiet');
  await watch.ready;
  await etcd.put('elsewhere', '');
  const { revision } = await etcd.put('elsewhere', '');
  await etcd.compact(revision);
  const [changes] = await Promise.all([take(watch, 1), watch.reached(revision).then(() => etcd.put('quiet', '1'))]);
  deepEqual(changes.map(brief), ['put quiet 1']);
});
