// Proves: clients can use the proxy like a member, with all services, and each client keeps its identity.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { hostname } from 'node:os';
import { after, test } from 'node:test';
import { Channel } from '../../client/channel/channel.js';
import { connect } from '../../client/connect.js';
import type { Etcd } from '../../client/etcd.js';
import { kvService } from '../../gen/api.js';
import { startTestedMember } from '../../host/fixtures/member.js';
import { startTestedProxy } from '../../host/fixtures/proxy.js';
import { ofServer, testCa, validity } from '../../net/fixtures/tls-files.js';
import type { GrpcProxyOptions } from './grpc-proxy.js';

const member = await startTestedMember();
after(() => member.close());
const etcd = clientOf(member.clientUrl);

function clientOf(url: string, auth?: { readonly user: string; readonly password: string }): Etcd {
  const client = connect(url, auth === undefined ? {} : { auth });
  after(() => client.close());
  return client;
}

async function proxied(options: Partial<GrpcProxyOptions> = {}) {
  const { url, proxy } = await startTestedProxy(member.clientUrl, options);
  after(() => proxy.close());
  return { url, proxy, client: clientOf(url) };
}

const post = async (url: string, path: string, body: object): Promise<unknown> =>
  (await fetch(url + path, { method: 'POST', body: JSON.stringify(body) })).json();

test("the proxy accepts requests of 4 MiB like etcd's, and larger ones if it may forward them", async () => {
  const put = async (options: Partial<GrpcProxyOptions>, bytes: number) => {
    const channel = new Channel({ endpoints: (await proxied(options)).url });
    after(() => channel.close());
    return channel.call(kvService.put, { key: Uint8Array.of(1), value: new Uint8Array(bytes) });
  };
  await rejects(put({}, 3e6), /trying to send message larger than max \(\d+ vs. 2097152\)/);
  await rejects(put({}, 5e6), /received message larger than max \(\d+ vs. 4194304\)/);
  // This is the member's limit.
  await rejects(put({ sentBytesMax: 6e6 }, 5e6), /received message larger than max \(\d+ vs. 2097152\)/);
  await rejects(put({ sentBytesMax: 6e6 }, 7e6), /received message larger than max \(\d+ vs. 6000000\)/);
});

test('more calls at once than the proxy has slots are all answered, and its writes keep their order', async () => {
  const { client } = await proxied();
  const puts = await Promise.all(Array.from({ length: 1500 }, (_, i) => client.put('many', String(i))));
  const revisions = puts.map(({ revision }) => Number(revision));
  deepEqual(
    revisions,
    revisions.toSorted((a, b) => a - b),
  );
  await client.delete('many');
});

test('reads, writes, leases, locks and elections', async () => {
  const { client } = await proxied();
  const { revision } = await client.put('a', '1');
  equal((await etcd.get('a'))?.modRevision, revision);
  const { succeeded } = await client.txn().if(client.at('a').value.equals('1')).then(client.at('a').put('2')).commit();
  equal(succeeded, true);
  equal((await client.get('a'))?.text(), '2');
  {
    await using lease = await client.lease(5);
    await client.put('leased', '', { lease });
    deepEqual((await client.leases.status(lease.id, { keys: true })).keys, ['leased']);
    await using lock = await client.lock('l');
    ok(lock.signal.aborted === false);
    await using leadership = await client.election('e').campaign('me');
    equal((await client.election('e').leader())?.text(), 'me');
    ok(leadership.signal.aborted === false);
  }
  equal(await client.get('leased'), undefined);
  equal(await client.delete('a').then(({ deleted }) => deleted), 1);
});

test('answers and requests of any size', async () => {
  const { client } = await proxied();
  const value = 'x'.repeat(1_000_000);
  for (let i = 0; i < 20; i++) await client.put(`large/${i}`, value);
  const { pairs } = await client.list({ prefix: 'large/' });
  equal(pairs.length, 20);
  ok(pairs.every((pair) => pair.text() === value));
  await client.delete({ prefix: 'large/' });
});

test('over TLS on both sides, one proxy behind another', async () => {
  const first = await startTestedProxy(member.clientUrl, {}, { ...ofServer, ca: testCa.cert });
  after(() => first.proxy.close());
  const certificate = testCa.issue({ ...validity });
  const tls = { ca: testCa.cert, cert: certificate.cert, key: certificate.key };
  const { client } = await proxied({ channel: new Channel({ endpoints: first.url, tls }) });
  const watch = client.watch('tls');
  await watch.ready;
  const { revision } = await client.put('tls', '1');
  equal((await watch.next()).value?.revision, revision);
  watch.close();
  const nobody = connect(first.url, { tls: { ca: testCa.cert }, dialTimeoutMs: 100 });
  await rejects(nobody.get('tls'), /no endpoint can be reached/);
  await nobody.close();
});

test('the proxy names itself instead of the members, and registers', async () => {
  const resolver = { prefix: 'proxies', ttlSeconds: 5 };
  const one = await proxied({ advertised: 'http://127.0.0.1:1', resolver });
  const two = await proxied({ advertised: 'http://127.0.0.1:2', resolver });
  const urls = async (client: Etcd) => {
    const members = await client.cluster.members();
    ok(members.every(({ name }) => name === hostname()));
    return members.flatMap(({ clientUrls }) => clientUrls).sort();
  };
  for (const { client } of [one, two]) while ((await urls(client)).length < 2) {}
  deepEqual(await urls(one.client), ['http://127.0.0.1:1', 'http://127.0.0.1:2']);
  const stored = (await etcd.get('proxies/http://127.0.0.1:1'))?.text() ?? '';
  const metadata = JSON.stringify(JSON.stringify({ name: hostname() }));
  equal(stored, `{"Op":0,"Addr":"http://127.0.0.1:1","Metadata":${metadata}}`);
  await one.proxy.close();
  equal(await etcd.get('proxies/http://127.0.0.1:1'), undefined);
});

test('clients of a namespace see only its keys', async () => {
  const { client, url } = await proxied({ namespace: 'ns/' });
  await etcd.put('outside', '1');
  const watch = client.watch({ prefix: '' }, { previous: true });
  await watch.ready;
  const { revision } = await client.put('a', '1');
  await client.put('b', '2');
  equal((await etcd.get('ns/a'))?.modRevision, revision);
  deepEqual(
    (await client.list({ prefix: '' })).pairs.map(({ key }) => key),
    ['a', 'b'],
  );
  const { results } = await client
    .txn()
    .if(client.at('a').version.equals(1))
    .then(client.at('a').put('3'), client.at({ from: 'a' }).list())
    .commit();
  ok(results);
  equal((await watch.next()).value?.key, 'a');
  equal((await watch.next()).value?.key, 'b');
  equal((await watch.next()).value?.previous?.key, 'a');
  watch.close();
  const lease = await client.lease(5);
  await client.put('leased', '', { lease });
  await etcd.put('outside', '', { lease: lease.id });
  deepEqual((await client.leases.status(lease.id, { keys: true })).keys, ['leased']);
  const base64 = (text: string) => Buffer.from(text).toString('base64');
  const locked = (await post(url, '/v3/lock/lock', { name: base64('l'), lease: `${lease.id}` })) as { key: string };
  const key = Buffer.from(locked.key, 'base64').toString();
  ok(key.startsWith('l/'));
  ok(await etcd.get(`ns/${key}`));
  await post(url, '/v3/lock/unlock', { key: locked.key });
  equal(await etcd.get(`ns/${key}`), undefined);
  await lease.revoke();
  await client.delete({ prefix: '' });
  equal(await etcd.count({ prefix: 'ns/' }), 0);
  await rejects(client.put('', ''), /key is not provided/);
});

for (const namespace of ['', 'n/'])
  test(`serializable reads are never behind what clients of the proxy have seen, in the namespace '${namespace}'`, async () => {
    const { client } = await proxied({ namespace });
    const outside = etcd.namespace(namespace);
    const read = async () => (await client.get('cached', { serializable: true }))?.text();
    await client.put('cached', '1');
    for (let i = 0; i < 10; i++) {
      await client.put('cached', `${i}`);
      equal(await read(), `${i}`);
      await outside.put('cached', `${i} elsewhere`);
      equal((await client.get('cached'))?.text(), `${i} elsewhere`);
      equal(await read(), `${i} elsewhere`);
    }
    await client.delete({ prefix: 'cach' });
    equal(await read(), undefined);
    const watch = client.watch('cached');
    await watch.ready;
    for (let i = 0; i < 5; i++) {
      await read();
      await outside.put('cached', `${i}`);
      await watch.next();
      equal(await read(), `${i}`);
    }
    watch.close();
    const lease = await client.lease(60);
    await client.put('cached', 'leased', { lease });
    equal(await read(), 'leased');
    await lease.revoke();
    equal(await read(), undefined);
  });

test('the proxy is nobody by itself: each call is made as its client, and no client gets what another may read', async () => {
  const { url, client: nobody } = await proxied();
  await etcd.put('secret', '1');
  await etcd.auth.addRole('reader');
  await etcd.auth.grantPermission('reader', 'read', 'secret');
  await etcd.auth.addUser('root', 'r');
  await etcd.auth.grantRole('root', 'root');
  await etcd.auth.addUser('ann', 'a');
  await etcd.auth.grantRole('ann', 'reader');
  await etcd.auth.addUser('bob', 'b');
  await etcd.auth.enable();
  const [root, ann, bob] = [
    clientOf(url, { user: 'root', password: 'r' }),
    clientOf(url, { user: 'ann', password: 'a' }),
    clientOf(url, { user: 'bob', password: 'b' }),
  ];
  const watch = ann.watch('secret');
  await watch.ready;
  equal((await ann.get('secret', { serializable: true }))?.text(), '1');
  await rejects(bob.get('secret', { serializable: true }), /permission denied/);
  await rejects(bob.watch('secret').next(), /permission denied/);
  await rejects(nobody.get('secret', { serializable: true }), /user name is empty/);
  await rejects(nobody.watch('secret').next(), /user name is empty/);
  await root.put('secret', '2');
  equal((await watch.next()).value?.pair?.text(), '2');
  await root.auth.disable();
});
