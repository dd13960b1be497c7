// Proves: callers see exactly the instances that live, and an instance that was lost registers again.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Init, Method } from '../../base/message-table.js';
import type { CallOptions } from '../../client/caller.js';
import { Channel } from '../../client/channel/channel.js';
import { unhandledDuring } from '../../client/fixtures/unhandled.js';
import { connect, Etcd } from '../../client/index.js';
import { leaseService } from '../../gen/api.js';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { type Instances, leastCalls, service, weighted } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

/** The first lease has ended by the time that the client hears of it. */
class LateGrant extends Channel {
  grants = 0;

  override async call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options?: CallOptions,
  ): Promise<Response> {
    const isTimeout = method.path === leaseService.leaseGrant.path && this.grants++ === 0;
    const response = await super.call(method, request, options);
    const endMs = performance.now() + 1000;
    while (isTimeout && performance.now() < endMs) await sleep(endMs - performance.now());
    return response;
  }
}

const addressesOf = (instances: Instances) => [...instances].map(({ address }) => address).toSorted();

/** Resolves when the view has exactly these instances. */
const shows = (instances: Instances, ...addresses: readonly string[]) =>
  instances.until(() => addressesOf(instances).join() === addresses.join() || undefined);

test('an instance is stored as Go stores it, and is there until it leaves', async () => {
  const payments = service<{ zone: string }>(etcd, 'payments');
  using instances = payments.instances();
  await instances.ready;
  equal(instances.pick(), undefined);
  const waiting = instances.waitFor();
  const registration = await payments.register('10.0.0.7:8080', { metadata: { zone: 'a' } });
  const stored = await etcd.get('payments/10.0.0.7:8080');
  equal(stored?.text(), '{"Op":0,"Addr":"10.0.0.7:8080","Metadata":{"zone":"a"}}');
  const { address, metadata } = await waiting;
  deepEqual([address, metadata], ['10.0.0.7:8080', { zone: 'a' }]);
  await registration.set({ zone: 'b' });
  await instances.until(() => instances.pick()?.metadata?.zone === 'b' || undefined);
  await registration.leave();
  await shows(instances);
  equal(registration.isPresent, false);
});

test('values that are no endpoints are left out', async () => {
  for (const [i, value] of ['', 'null', '{"Op":1}', '{"Addr":7}', '{'].entries()) await etcd.put(`odd/${i}`, value);
  await etcd.put('odd/old', '{"Op":0,"Addr":"a:1"}');
  using instances = service(etcd, 'odd').instances();
  await instances.ready;
  deepEqual(addressesOf(instances), ['a:1']);
});

test('an instance that was cut off disappears, and returns by itself', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 200 });
  using instances = service(etcd, 'cut-off').instances();
  const registration = await service(behind, 'cut-off').register('a:1', { ttlSeconds: briefSeconds });
  await shows(instances, 'a:1');
  const lost = once(registration, 'lost');
  const returned = once(registration, 'returned');
  relay.stick();
  await Promise.all([lost, shows(instances)]);
  equal(registration.isPresent, false);
  // What changes meanwhile is said on return.
  await registration.set('changed');
  relay.unstick();
  await Promise.all([returned, shows(instances, 'a:1')]);
  equal(instances.pick()?.metadata, 'changed');
  await registration.leave();
});

test('an instance returns with what was set while it waited for its lease', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, access);
  const registration = await service(behind, 'waited').register('a:1', { metadata: 'old' });
  const { revision } = await etcd.put('waited-since', '');
  const returned = once(registration, 'returned');
  const lost = once(registration, 'lost');
  registration.once('lost', () => relay.stick());
  await etcd.delete('waited/a:1');
  await lost;
  await registration.set('new');
  relay.resume();
  await returned;
  using puts = etcd.watch('waited/a:1', { revision, only: 'put' });
  const { value: first } = await puts.next();
  equal(first?.type === 'put' && first.pair.json<{ Metadata: string }>().Metadata, 'new');
  await registration.leave();
});

test('an instance whose key or lease somebody deletes returns', async () => {
  const registration = await service(etcd, 'deleted').register('a:1');
  for (const end of [
    () => etcd.delete('deleted/a:1'),
    async () => etcd.leases.revoke((await etcd.get('deleted/a:1'))?.lease ?? 0n),
  ]) {
    const returned = once(registration, 'returned');
    await end();
    await returned;
    equal(await etcd.count('deleted/a:1'), 1);
  }
  await registration.leave();
  equal(await etcd.count('deleted/a:1'), 0);
});

test('an instance returns although a listener throws, and the process hears of that', async () => {
  const registration = await service(etcd, 'thrown').register('a:1');
  registration.on('lost', () => {
    throw new Error('of a listener');
  });
  const returned = once(registration, 'returned');
  const errors = await unhandledDuring(async () => {
    await etcd.delete('thrown/a:1');
    await returned;
  });
  deepEqual(errors, ['Error: of a listener']);
  await registration.leave();
});

test('an instance that takes over the address of a dead one is not taken along by it', async () => {
  const old = await etcd.lease(60);
  await etcd.put('successor/a:1', '{"Op":0,"Addr":"a:1"}', { lease: old });
  await using registration = await service(etcd, 'successor').register('a:1');
  await old.revoke();
  await etcd.put('successor/other', 'x');
  equal(await etcd.count('successor/a:1'), 1);
  ok(registration.isPresent);
});

test('a lease that was granted too late is replaced before anybody sees the instance', async () => {
  const channel = new LateGrant({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  const registration = await service(client, 'late').register('a:1', { ttlSeconds: 1 });
  equal(channel.grants, 2);
  ok(registration.isPresent);
  await registration.leave();
});

test('an instance ends with its client, without further attempts', async () => {
  const client = connect(member.clientUrl, access);
  const registration = await service(client, 'closed').register('a:1');
  registration.on('lost', () => ok(false, 'nobody has lost it'));
  await client.close();
  await registration.leave();
});

test('a view that has ended with its client, its signal or by itself keeps nobody waiting', async () => {
  const instances = service(etcd, 'nobody').instances();
  await rejects(instances.waitFor({ signal: AbortSignal.abort(new Error('gave up')) }), /gave up/);
  const waiting = instances.use(() => ok(false));
  instances.close();
  await rejects(waiting, /closed/);

  const client = connect(member.clientUrl, access);
  const others = service(client, 'nobody').instances();
  await others.ready;
  const controller = rejects(others.waitFor(), /the view was closed/);
  await client.close();
  await controller;
});

test('work that fails is done by another instance, if the caller allows it', async () => {
  const registrations = await Promise.all(['a:1', 'b:1', 'c:1'].map((each) => service(etcd, 'failing').register(each)));
  using instances = service(etcd, 'failing').instances();
  await shows(instances, 'a:1', 'b:1', 'c:1');
  const tried: string[] = [];
  const work = ({ address }: { address: string }) => {
    tried.push(address);
    throw new Error('refused');
  };
  await rejects(instances.use(work), /refused/);
  equal(tried.length, 1);
  await rejects(instances.use(work, { retryIf: () => true }), /refused/);
  deepEqual(tried.slice(1).toSorted(), ['a:1', 'b:1', 'c:1']);
  for (const registration of registrations) await registration.leave();
});

test('calls are spread as the caller wants', async () => {
  const shop = service<{ weight: number }>(etcd, 'shop');
  const registrations = [];
  for (const weight of [0, 1, 3]) registrations.push(await shop.register(`w:${weight}`, { metadata: { weight } }));
  const picks = (instances: Instances, count: number, except = {}) =>
    Array.from({ length: count }, () => instances.pick(except)?.address).join(' ');

  using inTurn = shop.instances();
  await inTurn.ready;
  equal(picks(inTurn, 4), 'w:0 w:1 w:3 w:0');
  const [failed] = inTurn;
  equal(picks(inTurn, 3, { except: new Set([failed]) }), 'w:3 w:1 w:3');

  using byWeight = shop.instances({ balance: weighted() });
  await byWeight.ready;
  equal(picks(byWeight, 8), 'w:3 w:1 w:3 w:3 w:3 w:1 w:3 w:3');

  using byCalls = shop.instances({ balance: leastCalls() });
  await byCalls.ready;
  let finish = () => {};
  const isFinished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const used: string[] = [];
  const work = async ({ address }: { address: string }) => {
    used.push(address);
    await isFinished;
  };
  const working = [byCalls.use(work), byCalls.use(work), byCalls.use(work)];
  await byCalls.use(({ address }) => ok(address));
  deepEqual(used.toSorted(), ['w:0', 'w:1', 'w:3']);
  finish();
  await Promise.all(working);
  deepEqual(
    [...byCalls].map(({ calls }) => calls),
    [0, 0, 0],
  );
  for (const registration of registrations) await registration.leave();
});

test('many callers wait for an instance without a warning', async () => {
  const warnings: Error[] = [];
  const warn = (warning: Error) => warnings.push(warning);
  process.on('warning', warn);
  using instances = service(etcd, 'awaited').instances();
  const waits = Array.from({ length: 50 }, () => instances.waitFor());
  await using _ = await service(etcd, 'awaited').register('a:80');
  await Promise.all(waits);
  process.off('warning', warn);
  deepEqual(warnings, []);
});
