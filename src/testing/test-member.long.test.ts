// Proves: a test gets a member of its own at once, with every fault that its clients must survive, and leaves nothing.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { connect, EtcdError, WatchCompactedError } from '../client/index.js';
import { testMember } from './index.js';

test('members of parallel tests do not disturb each other', async () => {
  const names = Array.from({ length: 8 }, (_, i) => `test ${i}`);
  const found = await Promise.all(
    names.map(async (name) => {
      await using member = await testMember();
      await using etcd = connect(member.url);
      await etcd.put('who', name);
      return (await member.client.get('who'))?.text();
    }),
  );
  deepEqual(found, names);
});

test('connections that are dropped come back', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  using mirror = etcd.mirror({ prefix: '' });
  await mirror.ready;
  member.dropConnections();
  await mirror.reached((await member.client.put('a', '1')).revision);
  equal(mirror.get('a')?.text(), '1');
});

test('a client is cut off, while the test still writes', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await etcd.put('a', '1');
  const outage = await member.disconnect();
  await rejects(etcd.get('a', { timeoutMs: 500 }), EtcdError);
  await member.client.put('a', '2');
  await outage.end();
  equal((await etcd.get('a'))?.text(), '2');
});

test('a member that hangs answers later', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await etcd.put('a', '1');
  const pause = await member.hang();
  let hasResponded = false;
  const late = etcd.get('a').then((pair) => {
    hasResponded = true;
    return pair?.text();
  });
  // What the test itself asks later is answered first.
  for (let i = 0; i < 10; i++) await member.client.get('a');
  equal(hasResponded, false);
  await pause.end();
  equal(await late, '1');
});

test('answers are slow', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await etcd.put('a', '1');
  await using _slowness = await member.slowDown(200);
  // The end of another fault changes nothing.
  await (await member.disconnect()).end();
  const startedMs = performance.now();
  await etcd.get('a');
  ok(performance.now() - startedMs > 190);
});

test('a lease expires, and its holder learns it', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  equal((await etcd.leases.grant(1)).ttlSeconds, 1);
  // Long enough that no renewal tells it.
  const lease = await etcd.lease(3_600);
  await etcd.put('here', 'yes', { lease });
  await member.expire(lease);
  equal(lease.isAlive, false);
  equal(await etcd.get('here'), undefined);

  const own = await member.client.lease(3_600);
  const byOthers = await etcd.lease(1);
  await member.expire();
  equal(own.isAlive, false);
  if (!byOthers.signal.aborted) await new Promise((resolve) => byOthers.signal.addEventListener('abort', resolve));
});

test('a watch that was cut off has missed what is compacted', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await using watch = etcd.watch({ prefix: '' });
  await watch.ready;
  const outage = await member.disconnect();
  for (const value of ['1', '2', '3']) await member.client.put('a', value);
  equal(await member.compact(), 4);
  await outage.end();
  await rejects(async () => {
    for await (const _ of watch);
  }, WatchCompactedError);
});

test('there is no leader for as long as one likes', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await etcd.put('a', '1');
  const crisis = await member.loseLeader();
  const late = etcd.put('a', '2');
  // Many elections would have passed. The member's own clock counts them.
  const { raftTerm } = await member.client.maintenance.status();
  for (let term = raftTerm; term < raftTerm + 40;) {
    const status = await member.client.maintenance.status();
    equal(status.leaderId, 0n);
    term = status.raftTerm;
  }
  equal((await etcd.get('a', { serializable: true }))?.text(), '1');
  await crisis.end();
  await late;
  equal((await etcd.get('a'))?.text(), '2');
});

test('no space is left for writes', async () => {
  await using member = await testMember();
  await using etcd = connect(member.url);
  await etcd.put('a', '1');
  {
    await using _fullness = await member.fillUp();
    await rejects(etcd.put('a', '2'), (cause) => cause instanceof EtcdError && cause.is('noSpace'));
    equal((await etcd.get('a'))?.text(), '1');
  }
  await etcd.put('a', '3');
});

test('a secure member is trusted by its CA alone', async () => {
  await using member = await testMember({ secure: true });
  match(member.url, /^https:/);
  await member.client.put('a', '1');
  await using etcd = connect(member.url, { tls: { ca: member.ca } });
  equal((await etcd.get('a'))?.text(), '1');
  await using stranger = connect(member.url);
  await rejects(stranger.get('a', { timeoutMs: 500 }), EtcdError);
});

test('a process ends although a test has forgotten its member', () => {
  const index = new URL('./index.js', import.meta.url).href;
  const code = `
    import { testMember } from '${index}';
    const member = await testMember();
    await member.client.put('a', 'b');
    console.log((await member.client.get('a')).text());`;
  const { status, stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', code], {
    encoding: 'utf8',
    timeout: 120_000,
  });
  deepEqual([status, stdout], [0, 'b\n']);
});
