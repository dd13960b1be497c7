// Proves: a semaphore has never more holders than its size, lets them in as they came, and wastes no place.
import { equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import { semaphore } from './index.js';

const { etcd } = await startTestedClient({ heartbeatMs: 20 });

test('up to its size, everybody comes in, and the others in their order', async () => {
  const crawlers = semaphore(etcd, 'crawlers', 2);
  const holders = [await crawlers.acquire(), await crawlers.acquire()];
  const entered: number[] = [];
  const waiting = [];
  for (let i = 0; i < 4; i++) {
    const next = crawlers.acquire().then((permit) => {
      entered.push(i);
      return permit;
    });
    waiting.push(next);
    await untilThere(etcd, 'crawlers/', 3 + i);
  }
  equal(entered.length, 0);
  // Not the first one that came, but any that leaves makes room.
  await holders[1]?.release();
  await (await waiting[0])?.release();
  await (await waiting[1])?.release();
  equal((await waiting[2])?.isHeld, true);
  equal(entered.join(), '0,1,2');
  await holders[0]?.release();
  for (const permit of await Promise.all(waiting)) await permit.release();
  equal(await etcd.count({ prefix: 'crawlers/' }), 0);
});

test('hundreds of turns never exceed the size, though some give up', async () => {
  const lease = await etcd.lease(60);
  const seats = semaphore(etcd, 'seats', 3);
  let holders = 0;
  let most = 0;
  const work = async (worker: number) => {
    for (let turn = 0; turn < 15; turn++) {
      const cancel = new AbortController();
      const acquired = seats.acquire({ lease, signal: cancel.signal });
      if ((worker + turn) % 5 === 0) {
        setImmediate(() => cancel.abort(new Error('gave up')));
        const permit = await acquired.catch(() => undefined);
        await permit?.release();
        continue;
      }
      await using permit = await acquired;
      most = Math.max(most, ++holders);
      await etcd.put('worked', `${turn}`);
      ok(permit.isHeld);
      holders--;
    }
  };
  await Promise.all(Array.from({ length: 10 }, (_, worker) => work(worker)));
  ok(most <= 3);
  await lease.revoke();
});

test('whoever waits and has its key deleted is told', async () => {
  const one = semaphore(etcd, 'one', 1);
  const first = await one.acquire();
  const second = one.acquire();
  await untilThere(etcd, 'one/', 2);
  await Promise.all([rejects(second, { name: 'HoldingEnded' }), etcd.delete({ prefix: 'one/' })]);
  await first.release();
});

test('a size must be a number of holders', () => {
  for (const size of [0, 1.5, Number.NaN])
    throws(() => semaphore(etcd, 'odd', size), {
      message: `semaphore 'odd': the size must be a whole number of at least 1, not ${size}`,
    });
});

test("a waiter behind a key that is not the semaphore's is woken by a release", async () => {
  const printers = semaphore(etcd, 'printers', 2);
  const holders = [await printers.acquire(), await printers.acquire()];
  await etcd.put('printers/last', '');
  const waiting = printers.acquire({ timeoutMs: 60_000 });
  await untilThere(etcd, 'printers/', 4);
  for (const holder of holders) await holder.release();
  await (await waiting).release();
  equal(await etcd.count({ prefix: 'printers/' }), 1);
});
