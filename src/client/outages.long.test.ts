// Proves: a client says what it is doing while the cluster is away, and its waits survive that or name the cause.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { startMember } from '../index.js';
import { selfSigned } from '../net/tls/certificate.js';
import { Relay } from '../testing/relay.js';
import { type ClientEvents, type ConnectOptions, connect, type Etcd, retry } from './index.js';

const { member, etcd } = await startTestedClient();

async function relayed(t: TestContext, options?: ConnectOptions) {
  const relay = await Relay.to(member.clientUrl);
  const client = connect(relay.url, options);
  t.after(() => client.close().then(() => relay.close()));
  return { relay, client };
}

const next = (client: Etcd, name: keyof ClientEvents) => new Promise((resolve) => client.once(name, () => resolve(0)));

test('the state follows the connection, and a log in the style of console or pino tells of it', async (t) => {
  for (const style of [{}, { bindings() {} }]) {
    const lines: unknown[][] = [];
    const write = (...line: unknown[]) => void lines.push(line);
    const log = { ...style, debug: write, info: write, warn: write, error: write };
    const { relay, client } = await relayed(t, { log });
    const states = [client.state];
    client.on('state', (state) => states.push(state)).on('historyReset', () => states.push('idle'));
    const watch = client.watch('key');
    await watch.ready;
    relay.shut();
    for (let i = 0; i < 3; i++) await next(client, 'connectError');
    ok(client.lastError?.is('unreachable'));
    relay.open();
    await etcd.put('key', 'value');
    await watch.next();
    equal(client.lastError, undefined);
    await client.close();
    deepEqual(states, ['idle', 'connecting', 'connected', 'reconnecting', 'connected', 'closed']);
    const first = ['connected to etcd', { endpoint: relay.url }];
    deepEqual(lines[0], 'bindings' in style ? first.toReversed() : first);
    match(JSON.stringify(lines), /lost the connection.*cannot connect.*connected to etcd/);
    match(JSON.stringify(lines), /retrying/);
  }
});

test('lock and campaign wait for a cluster that is absent at their start, and tryLock does not', async (t) => {
  const { relay, client } = await relayed(t, { dialTimeoutMs: 300 });
  relay.shut();
  const waits = [client.lock('late'), client.election('later').campaign('me')];
  for (let i = 0; i < 2; i++) await rejects(client.tryLock('late'), /no endpoint can be reached/);
  relay.open();
  for (const handle of await Promise.all(waits)) ok(handle.isHeld);
});

test('a release that has failed can be repeated', async (t) => {
  const { relay, client } = await relayed(t);
  for (const lease of [undefined, await client.lease(600)]) {
    const lock = await client.lock('twice', { lease, ttlSeconds: 600 });
    relay.shut();
    await next(client, 'connectError');
    await rejects(lock.release({ timeoutMs: 100 }), /no endpoint can be reached/);
    relay.open();
    await lock.release();
    equal(await etcd.count({ prefix: 'twice/' }), 0);
  }
});

test('with a missing CA, every wait names the certificate, and a callback can supply it', async (t) => {
  const validity = { notBefore: new Date('2020-01-01'), notAfter: new Date('2120-01-01') };
  const ca = selfSigned({ commonName: 'ca', isCa: true, ...validity });
  const { cert, key } = ca.issue({ commonName: 'server', hosts: ['127.0.0.1'], ...validity });
  const secure = await startMember({ listenClientUrls: 'https://127.0.0.1:0', tls: { cert, key } });
  t.after(() => secure.close());
  let tls = () => ({});
  await using client = connect(secure.clientUrl, { tls: async () => tls() });
  const longTimeouts = client.mirror({ prefix: '' });
  await next(client, 'connectError');
  const limits = { timeoutMs: 300 };
  const waits = [
    client.mirror({ prefix: '' }, limits).ready,
    longTimeouts.reached(5, limits),
    client.watch('key', limits).ready,
    client.lock('name', limits),
    client.election('name').observe(limits).next(),
    client.update('key', () => '', limits),
    retry((signal) => client.get('key', { signal }), limits),
    retry(() => client.get('key', { timeoutMs: 10 }), limits),
  ];
  await Promise.all(waits.map((wait, i) => rejects(wait, /deadline exceeded.*certificate/, `wait ${i}`)));
  tls = () => JSON.parse('{');
  while (!/the tls callback failed/.test(String(client.lastError))) await next(client, 'connectError');
  tls = () => ({ ca: ca.cert });
  await longTimeouts.ready;
});

test('observers learn of a vacancy only if they ask', async () => {
  const election = etcd.election('vacant');
  const [all, leaders] = [election.observe({ vacancies: true }), election.observe()];
  const seen = async (observer: typeof all) => (await observer.next()).value?.text() ?? 'nobody';
  deepEqual(await all.next(), { value: undefined, done: false });
  const first = await election.campaign('ada');
  deepEqual([await seen(all), await seen(leaders)], ['ada', 'ada']);
  await first.resign();
  const second = seen(leaders);
  deepEqual(await all.next(), { value: undefined, done: false });
  await election.campaign('bob');
  deepEqual([await seen(all), await second], ['bob', 'bob']);
});

test('a key with ttlSeconds expires', async () => {
  const { revision } = await etcd.put('brief', 'value', { ttlSeconds: 0.5 });
  using watch = etcd.watch('brief', { revision: revision + 1 });
  equal((await watch.next()).value?.type, 'delete');
});
