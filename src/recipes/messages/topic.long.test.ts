// Proves: subscribers get all messages in one order, each once, also after they were away or cut off.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../client/index.js';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { type Message, topic } from '../index.js';

const { member, etcd, admin, access } = await startTestedClient({ heartbeatMs: 20 });

/** Reads some messages and leaves. */
async function take<Value>(messages: AsyncGenerator<Message<Value>>, count: number): Promise<Message<Value>[]> {
  const taken: Message<Value>[] = [];
  for await (const message of messages) if (taken.push(message) === count) break;
  return taken;
}

const valuesOf = <Value>(messages: readonly Message<Value>[]) => messages.map(({ value }) => value);
const upTo = (end: number) => Array.from({ length: end }, (_, i) => i);

test('all subscribers get the messages of all publishers in the same order', async () => {
  const subscriptions = await Promise.all(upTo(3).map(() => topic<number>(etcd, 'shared').subscribe()));
  await Promise.all(
    upTo(4).map(async (publisher) => {
      const shared = topic<number>(etcd, 'shared');
      for (const i of upTo(50)) await shared.publish(publisher * 50 + i);
    }),
  );
  const [first = [], ...others] = await Promise.all(subscriptions.map((each) => take(each, 200)));
  for (const other of others) deepEqual(valuesOf(other), valuesOf(first));
  deepEqual(
    valuesOf(first).toSorted((a, b) => a - b),
    upTo(200),
  );
  ok(first.every(({ position }, i) => i === 0 || position > (first[i - 1]?.position ?? 0)));
});

test('a subscriber can begin at the oldest message, at any position, or now', async () => {
  const log = topic<number>(etcd, 'log');
  for (const i of upTo(250)) await log.publish(i);
  const all = await take(await log.subscribe({ after: 0 }), 250);
  deepEqual(valuesOf(all), upTo(250));
  const middle = all[100]?.position ?? 0;
  deepEqual(valuesOf(await take(await log.subscribe({ after: middle }), 2)), [101, 102]);
  const fresh = await log.subscribe();
  await log.publish(250);
  deepEqual(valuesOf(await take(fresh, 1)), [250]);
});

test('a named subscriber goes on where it was, also if the history is compacted', async () => {
  const log = topic<string>(etcd, 'named');
  const mailer = { name: 'mailer' };
  await (await log.subscribe(mailer)).return();
  for (const value of ['a', 'b', 'c']) await log.publish(value);
  deepEqual(valuesOf(await take(await log.subscribe(mailer), 2)), ['a', 'b']);
  const { revision } = await etcd.put('another', 'key');
  await admin.compact(revision);
  // It has left with `b` in its hands.
  deepEqual(valuesOf(await take(await log.subscribe(mailer), 2)), ['b', 'c']);
});

test('a message is handed out only when the one before is saved as read', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  const positions = [];
  for (const i of upTo(20)) positions.push(await topic(etcd, 'backlog').publish(i));
  for await (const { value } of await topic<number>(behind, 'backlog').subscribe({ name: 'mailer', after: 0 }))
    if (value === 15) {
      // As if the process were killed here.
      relay.shut();
      equal((await etcd.get('backlog/readers/mailer'))?.text(), String(positions[14]));
      break;
    }
});

test('a position that the cluster has not reached hides no messages', async () => {
  const subscription = await topic(etcd, 'future').subscribe({ after: 1e9 });
  await topic(etcd, 'future').publish('new');
  deepEqual(valuesOf(await take(subscription, 1)), ['new']);
});

test('a subscriber that was cut off during a compaction misses nothing, and sees nothing twice', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  const log = topic<number>(etcd, 'cut-off');
  const subscription = await topic<number>(behind, 'cut-off').subscribe();
  await log.publish(0);
  deepEqual((await subscription.next()).value?.value, 0);
  relay.stick();
  for (const i of [1, 2, 3]) await log.publish(i);
  const { revision } = await etcd.put('another', 'key');
  await admin.compact(revision);
  relay.unstick();
  deepEqual(valuesOf(await take(subscription, 3)), [1, 2, 3]);
});

test('a publisher whose connection breaks sends each message once', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  const subscription = await topic<number>(etcd, 'broken').subscribe();
  const log = topic<number>(behind, 'broken');
  const publishing = (async () => {
    for (const i of upTo(100)) await log.publish(i);
  })();
  const taken: number[] = [];
  for await (const { value } of subscription) {
    if (taken.push(value) === 100) break;
    if (value % 10 === 0) relay.cut();
  }
  await publishing;
  deepEqual(taken, upTo(100));
});

test('messages end by themselves, and publishers outlive the end of their lease', async () => {
  const log = topic<string>(etcd, 'short', { retentionSeconds: briefSeconds });
  using watch = etcd.watch({ prefix: 'short/' }, { only: 'delete' });
  await watch.ready;
  await log.publish('old');
  await watch.next();
  equal(await etcd.count({ prefix: 'short/' }), 0);
  await log.publish('new');
  const [pair] = (await etcd.list({ prefix: 'short/' })).pairs;
  await etcd.leases.revoke(pair?.lease ?? 0n);
  await log.publish('newer');
  deepEqual(valuesOf(await take(await log.subscribe({ after: 0 }), 1)), ['newer']);
});

test('a subscriber that is slow gets also what has ended meanwhile', async () => {
  const log = topic<number>(etcd, 'slow', { retentionSeconds: briefSeconds });
  const subscription = await log.subscribe();
  using watch = etcd.watch({ prefix: 'slow/messages/' }, { only: 'delete' });
  await watch.ready;
  await log.publish(1);
  await watch.next();
  const { revision } = await log.publish(2).then(() => etcd.put('another', 'key'));
  await admin.compact(revision);
  deepEqual(valuesOf(await take(subscription, 2)), [1, 2]);
});

test('a named subscriber that asks for the oldest message gets it once', async () => {
  const log = topic<number>(etcd, 'again');
  for (const i of [1, 2, 3]) await log.publish(i);
  const start = () => log.subscribe({ name: 'mailer', after: 0 });
  deepEqual(valuesOf(await take(await start(), 3)), [1, 2, 3]);
  deepEqual(valuesOf(await take(await start(), 1)), [3]);
});

test('a subscriber can leave while it waits', async () => {
  const subscription = await topic(etcd, 'silent').subscribe({ name: 'x' });
  const next = subscription.next();
  deepEqual(await subscription.return(), { done: true, value: undefined });
  deepEqual(await next, { done: true, value: undefined });
});

test('a subscription that is aborted does not wait for a cluster that is away', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 100 });
  const controller = new AbortController();
  const log = topic<string>(behind, 'away');
  await log.publish('a');
  const subscription = await log.subscribe({ name: 'reader', after: 0, signal: controller.signal });
  await subscription.next();
  relay.shut();
  const next = subscription.next();
  controller.abort(new Error('enough'));
  await rejects(next, /enough/);
});

test('a subscription ends when it is aborted, or its client is closed', async () => {
  const controller = new AbortController();
  const aborted = await topic(etcd, 'ended').subscribe({ signal: controller.signal });
  const next = aborted.next();
  controller.abort(new Error('enough'));
  await rejects(next, /enough/);
  const client = connect(member.clientUrl, access);
  const closed = (await topic(client, 'ended').subscribe()).next();
  await client.close();
  await closed.catch((cause: unknown) => ok(String(cause).includes('closed')));
});
