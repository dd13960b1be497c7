// Proves: leases live as long as their client wants them, and a client never believes in one that has ended.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { Channel } from '../channel/channel.js';
import { ObservedChannel } from '../fixtures/observed-channel.js';
import { connect, Etcd, EtcdError, LeaseEndedError } from '../index.js';

// With these times, leases may be as short as one second.
const { member, etcd } = await startTestedClient({ heartbeatMs: 20 });

/** Resolves when the signal has aborted, to its reason. */
async function endOf(signal: AbortSignal): Promise<LeaseEndedError> {
  if (!signal.aborted) await once(signal, 'abort');
  ok(signal.reason instanceof LeaseEndedError);
  return signal.reason;
}

/** `renewed` resolves when `count` renewals were answered. */
function renewing(url: string, count: number, onResponse = () => {}) {
  let notify = () => {};
  const renewed = new Promise<void>((resolve) => {
    notify = resolve;
  });
  let renewals = 0;
  const received = () => {
    onResponse();
    if (++renewals === count) notify();
    return true;
  };
  return { renewed, channel: new ObservedChannel(new Channel({ endpoints: url }), () => {}, received) };
}

test('leases are renewed by themselves, all on one stream, and end with their keys', async () => {
  const { renewed, channel } = renewing(member.clientUrl, 40);
  await using client = new Etcd(channel);
  const leases = await Promise.all(Array.from({ length: 10 }, () => client.lease(2 * briefSeconds)));
  for (const lease of leases) await client.put(`leased/${lease.id}`, 'x', { lease });
  // By then, each lease has lived longer than its time.
  await renewed;
  equal(channel.streams, 1);
  equal(await client.count({ prefix: 'leased/' }), 10);
  ok(leases.every(({ isAlive }) => isAlive));
  await Promise.all(leases.map((lease) => lease.revoke()));
  equal(await client.count({ prefix: 'leased/' }), 0);
  equal((await endOf((leases[0] as (typeof leases)[0]).signal)).reason, 'revoked');
});

test('a client that cannot reach the cluster stops believing before the cluster does', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  const lease = await behind.lease(briefSeconds);
  await etcd.put('believed', 'x', { lease });
  using watch = etcd.watch('believed', { only: 'delete' });
  await watch.ready;
  relay.stick();
  await watch.next();
  equal(lease.isAlive, false);
  equal((await endOf(lease.signal)).reason, 'lost');
});

test('connections that break do not end a lease', async () => {
  using relay = await Relay.to(member.clientUrl);
  const { renewed, channel } = renewing(relay.url, 6, () => relay.cut());
  await using behind = new Etcd(channel);
  const lease = await behind.lease(2 * briefSeconds);
  await renewed;
  ok(lease.isAlive);
  await behind.close();
  equal((await endOf(lease.signal)).reason, 'closed');
});

test('a lease that the program has given up is not renewed, so its keys do not stay', async () => {
  let giveUp = () => {};
  const { channel } = renewing(member.clientUrl, 1, () => giveUp());
  await using client = new Etcd(channel);
  const lease = await client.lease(briefSeconds);
  await client.put('given-up', 'x', { lease });
  using watch = etcd.watch('given-up', { only: 'delete' });
  await watch.ready;
  // As if the process had stood still for longer than the lease lives, just before the answer.
  giveUp = () => lease.end(new LeaseEndedError('lost', 'too old'));
  await watch.next();
});

test('a lease that is no longer wanted when it is granted is revoked', async () => {
  const before = await etcd.leases.list();
  const stop = new AbortController();
  const unwanted = rejects(etcd.lease(60, { signal: stop.signal }), /not any more/);
  stop.abort(new Error('not any more'));
  await unwanted;
  while ((await etcd.leases.list()).length > before.length);
});

test('a lease that somebody else revokes is lost', async () => {
  await using other = connect(member.clientUrl);
  const lease = await etcd.lease(briefSeconds);
  await other.leases.revoke(lease.id);
  equal((await endOf(lease.signal)).reason, 'lost');
  // Revoking it again is no error, because it is what the caller wanted.
  await lease.revoke();
});

test('a lease that is revoked by its id is lost at once, without a renewal', async () => {
  const lease = await etcd.lease(3_600);
  await etcd.leases.revoke(lease.id);
  equal(lease.isAlive, false);
  equal((await endOf(lease.signal)).reason, 'lost');
});

test('a lease ends if its client can make no more calls', async () => {
  const channel = new Channel({ endpoints: member.clientUrl });
  const lease = await new Etcd(channel).lease(briefSeconds);
  channel.close();
  equal((await endOf(lease.signal)).reason, 'closed');
});

test('leases can be granted, looked at, listed and adopted by their ids', async () => {
  const { id, ttlSeconds } = await etcd.leases.grant(100, { id: 0x77n });
  deepEqual([id, ttlSeconds], [0x77n, 100]);
  await etcd.put('by-id', 'x', { lease: id });
  deepEqual((await etcd.leases.status(id, { keys: true })).keys, ['by-id']);
  ok((await etcd.leases.list()).includes(id));
  equal((await etcd.get('by-id'))?.lease, id);
  const lease = await etcd.leases.keepAlive(id);
  ok(lease.isAlive);
  equal(await etcd.leases.keepAlive(id), lease);
  await lease.revoke();
  equal((await etcd.leases.status(id)).remainingSeconds, undefined);
  await rejects(etcd.leases.keepAlive(id), (cause) => cause instanceof EtcdError && cause.is('leaseNotFound'));
});
