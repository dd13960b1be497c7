// Proves: while connections break, workers die and others give up, each item has its effect exactly once, and a lock never
// has more holders than it may.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { after, test } from 'node:test';
import { connect, type Etcd, LockEndedError } from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import { Relay } from '../testing/relay.js';
import { type Item, queue, readWriteLock, semaphore } from './index.js';

const items = Number(process.env.QUORATE_ITEMS ?? 200);
const turns = Math.ceil(items / 20);

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });
const relay = await Relay.to(member.clientUrl);
after(() => relay[Symbol.dispose]());

/** Runs `work` in several clients at once, whose connections break after every few calls of `step`. */
async function besieged(work: (etcd: Etcd, step: () => void) => Promise<void>): Promise<void> {
  let steps = 0;
  const step = () => {
    if (++steps % 23 === 0) relay.cut();
  };
  const clients = Array.from({ length: 6 }, () =>
    connect(relay.url, { ...access, requestTimeoutMs: 0, dialTimeoutMs: 60_000 }),
  );
  await Promise.all(clients.map((client) => work(client, step)));
  await Promise.all(clients.map((client) => client.close()));
}

test('each item of a queue has its effect exactly once', async () => {
  const names = Array.from({ length: items }, (_, i) => `${i}`);
  await queue(etcd, 'jobs').addAll(names);
  const results = { prefix: 'results/' };
  const finish = (item: Item) => item.done(etcd.at(`results/${item.text()}`).put(item.text()));
  let taken = 0;
  const home = new AbortController();
  const watch = etcd.watch(results);
  await watch.ready;
  const allDone = (async () => {
    const seen = new Set<string>();
    for await (const { key } of watch) if (seen.add(key).size === items) return home.abort();
  })();

  await besieged(async (client, step) => {
    while (!home.signal.aborted) {
      const lease = await client.lease(60);
      try {
        for await (const item of queue(client, 'jobs').items({ lease, signal: home.signal })) {
          step();
          const fate = taken++ % 20;
          if (fate === 0) {
            // To the others, this worker has died. It does not know that yet, and tries to finish its work.
            await etcd.leases.revoke(lease.id);
            await rejects(finish(item), LockEndedError);
            break;
          }
          // An item that is not done goes back.
          if (fate > 2) await finish(item);
        }
      } catch (cause) {
        if (!home.signal.aborted) throw cause;
      }
      await lease.revoke();
    }
  });
  await allDone;
  const { pairs } = await etcd.list(results);
  deepEqual(pairs.map((pair) => pair.text()).toSorted(), names.toSorted());
  ok(pairs.every(({ version }) => version === 1));
  equal(await queue(etcd, 'jobs').size(), 0);
});

test('locks and semaphores are never held by too many', async () => {
  const inside = { readers: 0, writers: 0, permits: 0 };
  await besieged(async (client, step) => {
    const lease = await client.lease(60);
    const lock = readWriteLock(client, 'lock');
    const permits = semaphore(client, 'permits', 2);
    for (let turn = 0; turn < turns; turn++) {
      const isWriter = randomInt(3) === 0;
      const held = await (isWriter ? lock.write({ lease }) : lock.read({ lease }));
      if (isWriter) equal(++inside.writers + inside.readers, 1);
      else equal(inside.writers, 0);
      if (!isWriter) inside.readers++;
      step();
      await etcd.put('worked', '');
      if (isWriter) inside.writers--;
      else inside.readers--;
      await held.release();

      const permit = await permits.acquire({ lease });
      ok(++inside.permits <= 2);
      step();
      await etcd.put('worked', '');
      inside.permits--;
      await permit.release();
    }
    await lease.revoke();
  });
  equal(await etcd.count({ prefix: 'permits/' }), 0);
});

test('a worker that is cut off knows it before somebody else gets its item', async () => {
  using cable = await Relay.to(member.clientUrl);
  await using behind = connect(cable.url, access);
  await queue(etcd, 'cut').add('a');
  const lost = await queue(behind, 'cut').take({ ttlSeconds: 3 });
  cable.stick();
  await using item = await queue(etcd, 'cut').take();
  equal(item.text(), 'a');
  equal(lost.isHeld, false);
  ok(item.fencingToken > lost.fencingToken);
  await item.done();
});
