// Proves: `locks` lists as holders exactly the clients that hold a lock, and `mv` refuses to move their keys.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { after, test } from 'node:test';
import { Random } from '../../../base/random.js';
import { connect } from '../../../client/connect.js';
import { startTestedMember } from '../../../host/fixtures/member.js';
import { readWriteLock, semaphore } from '../../../recipes/index.js';
import { outcomeOf } from '../../fixtures/outcome.js';
import { run } from '../quoratectl.js';

const member = await startTestedMember();
const etcd = connect(member.clientUrl, { requestTimeoutMs: 120_000 });
after(async () => {
  await etcd.close();
  await member.close();
});
const ctl = (...words: string[]) =>
  outcomeOf((output) => run([`--endpoints=${member.clientUrl}`, '--command-timeout=2m', ...words], output));

test('the listed holders are the real ones', async () => {
  const random = new Random(78);
  for (let round = 0; round < 8; round++) {
    const name = `round-${round}`;
    const stop = new AbortController();
    const options = { signal: stop.signal, ttlSeconds: 600 };
    const ways = [
      [() => etcd.lock(name, options)],
      [() => semaphore(etcd, name, 3).acquire(options)],
      [() => readWriteLock(etcd, name).read(options), () => readWriteLock(etcd, name).write(options)],
    ][Math.min(2, round % 4)] as (() => Promise<{ fencingToken: number }>)[];
    const taking = [];
    for (let count = 1; count <= 5; count++) {
      taking.push(
        random
          .pick(ways)()
          .catch(() => undefined),
      );
      while ((await etcd.list({ prefix: `${name}/` })).count < count);
    }
    const { locks } = JSON.parse((await ctl('locks', ...(round < 4 ? [name] : []), '-w', 'json')).out);
    const own = (locks as { name: string; state: string }[]).filter((each) => each.name === name);
    const holding = own.filter(({ state }) => state === 'holds').length;
    // This would hang if a listed holder were waiting.
    await Promise.all(taking.slice(0, holding));
    await etcd.get('barrier');
    stop.abort();
    const real = (await Promise.all(taking)).map((handle) => (handle === undefined ? 'waits' : 'holds'));
    deepEqual(
      own.map(({ state }) => state),
      real,
      name,
    );
  }
});

test('a lock behind a nested one is not said to be held', async () => {
  await etcd.lock('deploy/eu');
  await etcd.lock('deploy');
  const { out, err } = await ctl('locks', 'deploy');
  match(out, /^deploy +unknown .*\ndeploy\/eu +holds /m);
  match(err, /^deploy: etcdctl or a Go client waits for the older key deploy\/eu\//m);
});

test('a waiter is not called a holder, however many keys are older than the one that it waits for', async (t) => {
  const stop = new AbortController();
  t.after(() => stop.abort());
  const options = { signal: stop.signal, ttlSeconds: 600 };
  const queue = async (name: string, way: 'read' | 'write') => {
    const count = async () => (await etcd.list({ prefix: `${name}/` })).count;
    const before = await count();
    readWriteLock(etcd, name)
      [way](options)
      .catch(() => {});
    while ((await count()) === before);
  };
  const states = async (...prefix: string[]) =>
    JSON.parse((await ctl('locks', ...prefix, '-w', 'json')).out).locks.map(({ state }: { state: string }) => state);
  for (let i = 0; i < 70; i++) await queue('rw', 'read');
  await queue('rw', 'write');
  await queue('rw', 'read');
  deepEqual(await states('rw/read/'), [...Array(70).fill('holds'), 'waits']);

  for (let i = 0; i < 70; i++) await etcd.put(`busy/data/${i}`, '');
  await etcd.put('busy/instance', '', { lease: await etcd.lease(600) });
  await queue('busy', 'write');
  deepEqual(await states('busy'), ['waits']);
});

test('mv refuses locks among many keys, and only of those', async () => {
  await Promise.all(Array.from({ length: 130 }, (_, i) => etcd.put(`app/data/${i}`, '')));
  doesNotMatch((await ctl('mv', '--prefix', 'app/', 'new/', '--dry-run')).err, /lock/);
  await etcd.election('app/leader').campaign('me');
  await semaphore(etcd, 'app/seats', 2).acquire();
  const { err } = await ctl('mv', '--prefix', 'app/', 'new/', '--dry-run');
  match(err, /locks or elections:\n {2}app\/leader\n {2}app\/seats\n/);
});

test('du splits only keys without slashes at colons', async () => {
  for (const key of ['svc/10.0.0.1:80', 'svc/10.0.0.1:443', 'sv:1', 'sv:2']) await etcd.put(key, '');
  const rows = async (under: string): Promise<string[]> =>
    JSON.parse((await ctl('du', under, '-w', 'json')).out)
      .prefixes.map(({ prefix }: { prefix: string }) => prefix)
      .sort();
  deepEqual(await rows('svc/'), ['svc/10.0.0.1:443', 'svc/10.0.0.1:80']);
  deepEqual(await rows('sv'), ['sv:', 'svc/']);
});

test('all locks of one lease are listed, and the data under a name is not downloaded', async () => {
  const lease = await etcd.lease(600);
  const id = lease.id.toString(16);
  await Promise.all(Array.from({ length: 501 }, (_, i) => etcd.put(`shards/${i}/${id}`, '', { lease })));
  for (let i = 0; i < 20; i++) await etcd.put(`shards/big/items/${i}`, 'v'.repeat(1 << 20));
  for (let i = 0; i < 50; i++) await etcd.put(`cache/${crypto.randomUUID()}`, 'v'.repeat(50_000), { lease });
  await etcd.put(`shards/big/${id}`, '', { lease });
  const sentBytes = async () =>
    Number(
      /^etcd_network_client_grpc_sent_bytes_total (\S+)/m.exec(
        await (await fetch(`${member.clientUrl}/metrics`)).text(),
      )?.[1],
    );
  const before = await sentBytes();
  const { locks } = JSON.parse((await ctl('locks', '-w', 'json')).out);
  equal(locks.filter(({ name }: { name: string }) => name.startsWith('shards/')).length, 502);
  ok((await sentBytes()) - before < 1 << 20);
});
