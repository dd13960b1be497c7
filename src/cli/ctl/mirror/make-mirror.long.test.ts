// Proves: a restarted make-mirror misses no deletion, keeps the destination's own keys, and never feeds itself.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { connect } from '../../../client/connect.js';
import { startMember } from '../../../host/embed.js';

const binary = fileURLToPath(new URL('../../../../bin/quoratectl.js', import.meta.url));

async function cluster(t: TestContext) {
  const member = await startMember();
  const etcd = connect(member.clientUrl);
  t.after(async () => {
    await etcd.close();
    await member.close();
  });
  return { url: member.clientUrl, etcd };
}

async function setUp(t: TestContext, prefix: string) {
  const [from, to] = [await cluster(t), await cluster(t)];
  const home = mkdtempSync(join(tmpdir(), 'quorate-mirror-'));
  t.after(() => rmSync(home, { recursive: true }));
  let starts = 0;
  function start(...flags: string[]) {
    // A mirror of a prefix restarts on a new machine each time.
    const env = { XDG_STATE_HOME: prefix === '' ? home : join(home, `${starts++}`) };
    const destination = flags.includes(from.url) ? [] : [to.url];
    const argv = [binary, `--endpoints=${from.url}`, 'make-mirror', `--prefix=${prefix}`, ...flags, ...destination];
    const child = spawn(process.execPath, argv, { env });
    t.after(() => child.kill('SIGKILL'));
    const ended = Promise.all([once(child, 'exit'), text(child.stderr)]).then(([[code], err]) => ({ code, err }));
    async function until(keys: readonly string[], signal: NodeJS.Signals = 'SIGTERM') {
      const found = async () => (await to.etcd.list({ prefix })).pairs.map(({ key }) => key);
      for (const endMs = Date.now() + 30_000; !isDeepStrictEqual(await found(), keys); await sleep(20)) {
        if (child.exitCode !== null) throw new Error((await ended).err);
        if (Date.now() > endMs) deepEqual(await found(), keys);
      }
      child.kill(signal);
      return ended;
    }
    return { ended, until };
  }
  return { from, to, start };
}

for (const prefix of ['app/', '']) {
  const what = prefix === '' ? 'a mirror of all keys' : 'a mirror of a prefix';

  test(`${what} resumes, repairs what is missing, and rewrites nothing`, async (t) => {
    const { from, to, start } = await setUp(t, prefix);
    await to.etcd.put('app/own', '1');
    for (const key of ['app/a', 'app/b', 'app/c']) await from.etcd.put(key, '1');
    await start().until(['app/a', 'app/b', 'app/c', 'app/own'], 'SIGKILL');
    const before = await to.etcd.get('app/c');
    await from.etcd.delete('app/a');
    await from.etcd.put('app/d', '1');
    await to.etcd.delete('app/b');
    await start().until(['app/b', 'app/c', 'app/d', 'app/own']);
    equal((await to.etcd.get('app/c'))?.modRevision, before?.modRevision);
  });

  test(`${what} fails after a compaction, and both ways to start over work`, async (t) => {
    const { from, to, start } = await setUp(t, prefix);
    const replace = async (old: string, key: string) => {
      await from.etcd.delete(old);
      await from.etcd.compact((await from.etcd.put(key, '1')).revision);
    };
    await from.etcd.put('app/a', '1');
    await start().until(['app/a']);
    await replace('app/a', 'app/b');
    const { code, err } = await start().ended;
    equal(code, 1);
    match(err, /has compacted the checkpoint's revision\n.*\n {2}app\/a\nTo start over/);
    await start('--start-over').until(['app/a', 'app/b']);
    await replace('app/b', 'app/c');
    await to.etcd.delete({ prefix: 'app/' });
    await start().until(['app/c']);
  });
}

test('without its checkpoint, a mirror fails after a compaction even if all values have changed', async (t) => {
  const { from, to, start } = await setUp(t, '');
  for (const key of ['nodes/a', 'nodes/retired']) await to.etcd.put(key, 'beat 1');
  await from.etcd.compact((await from.etcd.put('nodes/a', 'beat 2')).revision);
  const { code, err } = await Promise.race([start().ended, sleep(30_000, { code: 0, err: '' }, { ref: false })]);
  deepEqual([code, /no checkpoint\n.*\n {2}nodes\/retired\n/.test(err)], [1, true]);
});

test('a mirror invalidates an index outside its range, and says when it removes a lease', async (t) => {
  const { from, to, start } = await setUp(t, 'app/');
  const users = to.etcd.collection('app/', undefined, { indexes: { name: { by: (name: string) => name } } });
  await users.put('a', 'old', { ttlSeconds: 600 });
  await users.buildIndexes();
  for (const key of ['app/a', 'app/b']) await from.etcd.put(key, '"ada"');
  match((await start().until(['app/a', 'app/b'])).err, /overwrites app\/a, which loses its lease/);
  equal(await users.countBy('name', 'ada'), 2);
});

test('the checkpoint of an idle prefix keeps up with compactions', async (t) => {
  const { from, start } = await setUp(t, 'app/');
  await from.etcd.put('app/a', '1');
  const mirror = start();
  await sleep(3000);
  await from.etcd.put('other', '1');
  await from.etcd.compact((await from.etcd.put('other', '2')).revision);
  await sleep(4000);
  await mirror.until(['app/a']);
  await from.etcd.delete('app/a');
  await start().until([]);
});

test('a user who may only write the prefix can mirror and resume, but not without a checkpoint', async (t) => {
  const { from, to } = await setUp(t, 'app/');
  const home = mkdtempSync(join(tmpdir(), 'quorate-mirror-'));
  t.after(() => rmSync(home, { recursive: true }));
  const ctl = (...argv: string[]) => spawn(process.execPath, [binary, ...argv], { env: { XDG_STATE_HOME: home } });
  const steps = ['user add root:pw', 'user grant-role root root', 'user add ada:pw', 'role add r'];
  for (const step of [...steps, 'role grant-permission r write app/ --prefix', 'user grant-role ada r', 'auth enable'])
    deepEqual(await once(ctl(`--endpoints=${to.url}`, ...step.split(' ')), 'exit'), [0, null], step);
  const root = connect(to.url, { auth: { user: 'root', password: 'pw' } });
  t.after(() => root.close());
  for (const key of ['app/a', 'app/b']) {
    await from.etcd.delete({ prefix: 'app/' });
    await from.etcd.put(key, '1');
    const mirror = ctl(`--endpoints=${from.url}`, 'make-mirror', '--prefix=app/', '--dest-user=ada:pw', to.url);
    const errors = text(mirror.stderr);
    t.after(() => mirror.kill('SIGKILL'));
    const keys = async () => (await root.list({ prefix: '' })).pairs.map((pair) => pair.key).join();
    for (const endMs = Date.now() + 30_000; (await keys()) !== key && Date.now() < endMs;) await sleep(20);
    mirror.kill();
    equal(await errors, '');
    equal(await keys(), key);
  }
  rmSync(join(home, 'quorate'), { recursive: true });
  await from.etcd.delete('app/b');
  for (const isCompacted of [false, true]) {
    if (isCompacted) await from.etcd.compact((await from.etcd.put('other', '1')).revision);
    const mirror = ctl(`--endpoints=${from.url}`, 'make-mirror', '--prefix=app/', '--dest-user=ada:pw', to.url);
    const timer = setTimeout(() => mirror.kill('SIGKILL'), 15_000);
    match(await text(mirror.stderr), /no checkpoint.*\n.*--start-over/);
    clearTimeout(timer);
  }
});

test('a mirror into its own source is rejected before it writes', async (t) => {
  const { from, start } = await setUp(t, 'app/');
  const { revision } = await from.etcd.put('app/a', '1');
  for (const flags of [[], ['--dest-prefix=app/copy/'], ['--dest-prefix=a'], ['--no-dest-prefix'], ['--rev=2']]) {
    const { code, err } = await start(...flags, from.url).ended;
    equal(code, 128);
    ok(err.includes('would copy its own writes'), err);
  }
  equal((await from.etcd.put('other', '1')).revision, revision + 1);
});
