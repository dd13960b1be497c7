// Proves: producers and workers of the last release share a queue with ours, on Quorate and on etcd.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { connect } from '../../../dist/client/index.js';
import { queue } from '../../../dist/recipes/index.js';
import { startMember } from '../../harness/member.js';
import { releaseFolder, root } from '../../harness/programs.js';
import { lastRelease, olderCommit } from '../../harness/releases.js';
import { defer } from '../../harness/scope.js';

const released = (name, commit = lastRelease.commit) =>
  import(pathToFileURL(join(releaseFolder(commit), 'dist', name, 'index.js')));
const [releasedClient, releasedRecipes] = [await released('client'), await released('recipes')];
const [olderClient, olderRecipes] = [await released('client', olderCommit), await released('recipes', olderCommit)];
const soon = { timeoutMs: 60_000 };

const ctl = async (url, ...words) =>
  (await promisify(execFile)(process.execPath, [join(root, 'bin/quoratectl.js'), `--endpoints=${url}`, ...words]))
    .stdout;

async function until(condition) {
  while (!(await condition())) await sleep(20);
}

for (const program of ['quorate', 'etcd'])
  test(`a queue is shared with ${lastRelease.version} on ${program}`, { timeout: 300_000 }, async (t) => {
    const { url } = await startMember(t, { program });
    const [etcd, old] = [connect(url), releasedClient.connect(url)];
    defer(t, () => Promise.all([etcd.close(), old.close()]));
    const both = (name) => ({ ours: queue(etcd, name), theirs: releasedRecipes.queue(old, name) });

    await t.test('items keep their order, values and attempts', async () => {
      const { ours, theirs } = both('order');
      await theirs.add('a');
      await ours.add('b', { id: 'z/1' });
      await etcd
        .txn()
        .then(ours.adding('c', { id: 'a' }), ours.adding('d'))
        .commit();
      await theirs.add('e');
      await ours.add('urgent', { id: 'u', priority: -1 });
      const seen = [];
      for await (const item of theirs.items(soon)) {
        await item.done();
        if (seen.push(`${item.text()}${item.attempt}`) === 6) break;
      }
      deepEqual(seen, ['urgent1', 'a1', 'b1', 'c1', 'd1', 'e1']);
      const worker = ours.work(() => {});
      await until(async () => (await etcd.count({ prefix: 'order/ids/' })) === 0);
      await worker.close();
    });

    await t.test('an ID is in use while their worker has its item, and free when that has finished it', async () => {
      const { ours, theirs } = both('ids');
      const adders = [
        () => ours.add('a', { id: 'a' }),
        async () =>
          (
            await etcd
              .txn()
              .then(ours.adding('a', { id: 'a' }))
              .commit()
          ).results[0],
      ];
      for (const add of [...adders, ...adders]) {
        equal(await add(), true);
        const first = await theirs.take(soon);
        equal(await add(), false);
        await first.release({ delayMs: 1 });
        equal(await add(), false);
        await (await theirs.take(soon)).done();
      }
    });

    await t.test('their worker leaves failed items alone, until those are retried', async () => {
      const { ours, theirs } = both('failed');
      await theirs.add('bad');
      const worker = ours.work(() => Promise.reject(new Error('no')), { attempts: 1 });
      await until(async () => (await ours.counts()).failed === 1);
      await worker.close();
      await theirs.add('good');
      equal((await theirs.take(soon)).text(), 'good');
      for await (const item of ours.failed()) await item.retry();
      const again = await theirs.take(soon);
      deepEqual([again.text(), again.attempt], ['bad', 1]);
    });

    await t.test('a postponed item keeps its ID for them, and their worker takes it', async () => {
      const { ours, theirs } = both('postponed');
      await theirs.add('a', { id: 'a' });
      await (await ours.take(soon)).postpone({ delayMs: 300 });
      equal(await theirs.add('b', { id: 'a' }), false);
      await (await theirs.take(soon)).release();
      const item = await ours.take(soon);
      equal(item.attempt, 3, 'they count the postponement');
      await item.fail(new Error('no', { cause: 'never' }));
      const failed = (await theirs.failed().next()).value;
      deepEqual([failed.error, failed.attempts, await failed.retry()], ['no: never', 3, true]);
      equal((await ours.get('a')).attempts, 0);
    });

    await t.test('their items are found, shown and canceled', async () => {
      const { ours, theirs } = both('found');
      await theirs.add('a', { id: 'a' });
      const item = await theirs.take(soon);
      const { state, host } = await ours.get('a');
      deepEqual([state, host, await ours.cancel('a')], ['running', undefined, false]);
      const shown = await ctl(url, 'queue', 'show', 'found', '-w', 'json');
      equal(JSON.parse(shown).items[0].state, 'running');
      if (program === 'quorate')
        await until(async () => /running +1 +- +for \d+s/.test(await ctl(url, 'queue', 'show', 'found')));
      await item.release({ delayMs: 3_600_000 });
      deepEqual([(await ours.get('a')).state, await ours.cancel('a')], ['delayed', true]);
      equal(await etcd.count({ prefix: 'found/' }), 0);
      await theirs.add('b', { id: 'b' });
      const worker = theirs.work(() => Promise.reject(new Error('no')), { attempts: 1 });
      await until(async () => (await ours.get('b')).error === 'no');
      await worker.close();
      equal(await ctl(url, 'queue', 'retry', 'found', 'b'), '1 failed item retried\n');
      await (await theirs.take(soon)).done();
      equal(await ours.get('b'), undefined);
    });

    await t.test('an item of 0.8.0 that is too large to take does not block the queue', async () => {
      await using older = olderClient.connect(url);
      const [ours, theirs] = [queue(etcd, 'large'), olderRecipes.queue(older, 'large')];
      const isAdded = (size) =>
        theirs.add(new Uint8Array(size)).then(
          () => true,
          () => false,
        );
      for (let size = 1_572_864; !(await isAdded(size));) size -= 50;
      await theirs.add('small');
      equal((await ours.take(soon)).text(), 'small');
      match((await ours.failed().next()).value.error, /request limit/);
    });

    await t.test('workers of both handle each item once', async () => {
      const { ours, theirs } = both('mixed');
      const [byUs, byThem, stop] = [[], [], new AbortController()];
      const worker = ours.work((item) => sleep(20).then(() => byUs.push(item.text())), { concurrency: 2 });
      const loop = (async () => {
        for await (const item of theirs.items({ signal: stop.signal })) {
          await sleep(20);
          await item.done();
          byThem.push(item.text());
        }
      })().catch((cause) => ok(stop.signal.aborted, cause));
      const texts = Array.from({ length: 200 }, (_, i) => `${i}`);
      await Promise.all(texts.map((text, i) => (i % 2 ? ours.add(text, { id: text }) : theirs.add(text))));
      await until(() => byUs.length + byThem.length >= texts.length);
      stop.abort();
      await Promise.all([loop, worker.close()]);
      deepEqual([...byUs, ...byThem].sort(), texts.sort());
      ok(byUs.length > 0 && byThem.length > 0);
    });
  });
