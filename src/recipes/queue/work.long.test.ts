// Proves: a worker retries, keeps what has failed, bounds its concurrency, and finishes its items when it is closed.
import { deepEqual, equal, match, ok, rejects, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReorderingChannel } from '../../client/fixtures/reordering-channel.js';
import { connect, Etcd, EtcdError, type Interceptor } from '../../client/index.js';
import type { TxnRequest } from '../../gen/api.js';
import { startTestedClient } from '../../host/fixtures/member.js';
import { untilThere } from '../fixtures/until-there.js';
import { type FailedItem, type Item, type Queue, queue } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });
const none = { ready: 0, delayed: 0, running: 0, failed: 0 };

async function failedOf(jobs: Queue): Promise<FailedItem[]> {
  const failed: FailedItem[] = [];
  for await (const item of jobs.failed()) failed.push(item);
  return failed;
}

function gate() {
  let open = () => {};
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { opened, open };
}

test('an item is retried after its backoff, kept with its last error, and can start again', async () => {
  const jobs = queue(etcd, 'retried');
  const [seen, delays]: [string[], unknown[]] = [[], []];
  await jobs.add('a', { id: 'one' });
  await using _ = jobs.work(
    ({ id, attempt }) => {
      if (seen.push(`${id} ${attempt}`) <= 3) throw new Error(`error ${attempt}`);
    },
    { attempts: 3, backoff: (attempt, error) => delays.push([attempt, (error as Error).message]) },
  );
  await untilThere(etcd, 'retried/failed/', 1);
  deepEqual(delays, [
    [1, 'error 1'],
    [2, 'error 2'],
  ]);
  deepEqual(await jobs.counts(), { ...none, failed: 1 });
  equal(await jobs.add('again', { id: 'one' }), false);
  const [failed] = await failedOf(jobs);
  deepEqual([failed?.id, failed?.text(), failed?.error, failed?.attempts], ['one', 'a', 'error 3', 3]);
  deepEqual([await failed?.retry(), await failed?.retry(), await failed?.remove()], [true, false, false]);
  await untilThere(etcd, 'retried/ids/', 0);
  deepEqual(seen, ['one 1', 'one 2', 'one 3', 'one 1']);
});

test('whatever a handler throws is kept, and removing failed items leaves nothing', async () => {
  const jobs = queue(etcd, 'thrown');
  const unprintable = Object.assign(new Error(), { message: Object.create(null) });
  const thrown = [undefined, 'text', unprintable, new Error('é\0'.repeat(1e6), { cause: new Error('the cause') })];
  for (let i = 0; i < 140; i++) await jobs.add(`${i}`, { id: `${i}` });
  const worker = jobs.work((item) => Promise.reject(thrown[Number(item.text())]), { attempts: 1, concurrency: 50 });
  await untilThere(etcd, 'thrown/failed/', 140);
  await worker.close();
  const failed = await failedOf(jobs);
  deepEqual(
    failed.slice(0, 4).map(({ error }) => error.slice(0, 9)),
    ['undefined', 'text', '[Object: ', 'é\0é\0é\0é\0é'],
  );
  match(`${failed[3]?.error}`, /: the cause$/);
  await Promise.all(failed.map((item) => item.remove()));
  equal(await etcd.count({ prefix: 'thrown/' }), 0);
});

test('an item whose workers keep dying fails without another attempt', async () => {
  const jobs = queue(etcd, 'poison');
  await jobs.add('a');
  for (let i = 0; i < 2; i++) {
    await using lease = await etcd.lease(60);
    await jobs.take({ lease });
  }
  let calls = 0;
  await using _ = jobs.work(() => calls++, { attempts: 2 });
  await untilThere(etcd, 'poison/failed/', 1);
  const [failed] = await failedOf(jobs);
  deepEqual([calls, failed?.attempts], [0, 2]);
  match(`${failed?.error}`, /its worker died/);
});

test('a result that the cluster rejects is the error of its attempt', async () => {
  const jobs = queue(etcd, 'rejected');
  await jobs.add('a');
  await using _ = jobs.work((item) => item.done(etcd.at('result').put(new Uint8Array(4 << 20))), { attempts: 1 });
  await untilThere(etcd, 'rejected/failed/', 1);
  match(`${(await failedOf(jobs))[0]?.error}`, /larger than max/);
});

test('a worker runs as many items as it may, and closing lets exactly those finish', async () => {
  const jobs = queue(etcd, 'closed');
  await jobs.addAll([...'abcde']);
  await jobs.add('f', { delayMs: 3_600_000 });
  const [{ opened, open }, started] = [gate(), gate()];
  const signals: AbortSignal[] = [];
  const worker = jobs.work(
    ({ signal }) => {
      if (signals.push(signal) === 3) started.open();
      return opened;
    },
    { concurrency: 3 },
  );
  await started.opened;
  await rejects(worker.close({ timeoutMs: 100 }), /deadline/);
  ok(signals.every(({ aborted }) => !aborted));
  deepEqual(await jobs.counts(), { ready: 2, delayed: 1, running: 3, failed: 0 });
  open();
  await worker.close();
  deepEqual(await jobs.counts(), { ready: 2, delayed: 1, running: 0, failed: 0 });
});

test('an item that is claimed while its worker closes loses no attempt', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await queue(etcd, 'unstarted').add('a');
  const held = channel.holdNextWrite();
  const worker = queue(client, 'unstarted').work(() => {});
  const pass = await held;
  await Promise.all([worker.close(), pass()]);
  await using item = await queue(etcd, 'unstarted').take();
  equal(item.attempt, 1);
});

test('a worker that loses its lease aborts its items, and goes on', async () => {
  const jobs = queue(etcd, 'lost');
  await jobs.add('a');
  await using _ = jobs.work(
    async (item) => {
      if (item.attempt > 1) return item.done(etcd.at('lost-result').put(''));
      const aborted = once(item.signal, 'abort');
      await etcd.leases.revoke((await etcd.get(item.key))?.lease ?? 0n);
      await aborted;
    },
    { ttlSeconds: 3 },
  );
  await untilThere(etcd, 'lost-result', 1);
});

test('a worker reports that the cluster rejects it, and recovers the item that it could not settle', async () => {
  let isDenied = false;
  const deny: Interceptor = (next) => (request) =>
    isDenied && request.method === 'Txn' ? Promise.reject(EtcdError.of('permissionDenied')) : next(request);
  await using client = connect(member.clientUrl, { ...access, interceptors: [deny] });
  await queue(etcd, 'denied').add('a', { id: 'a' });
  await using worker = queue(client, 'denied').work(({ attempt }) => (isDenied = attempt === 1));
  match(String(await once(worker, 'error')), /queue 'denied'.*permission denied/);
  isDenied = false;
  await untilThere(etcd, 'denied/ids/', 0);
});

test('a worker ends with its signal or its client, and reports a broken backoff', async () => {
  const client = connect(member.clientUrl, access);
  const [stop, jobs] = [new AbortController(), queue(client, 'ended')];
  const worker = jobs.work(() => Promise.reject(), { signal: stop.signal, backoff: () => Number.NaN });
  const [error] = await Promise.all([once(worker, 'error'), jobs.add('a')]);
  match(String(error), /backoff failed.*NaN/);
  stop.abort();
  await untilThere(etcd, 'ended/idle/', 0);
  const other = queue(client, 'other').work(() => {});
  await untilThere(etcd, 'other/idle/', 1);
  await client.close();
  await sleep(50);
  await Promise.all([worker.close(), other.close()]);
});

test('due items and orphans count as ready, and the items of a nested queue do not count', async () => {
  const jobs = queue(etcd, 'counted');
  await jobs.add('a');
  const lease = await etcd.lease(60);
  await jobs.take({ lease });
  await lease.revoke();
  await jobs.add('b', { delayMs: 1 });
  await sleep(3);
  await queue(etcd, 'counted/failed/1').add('c');
  deepEqual(await jobs.counts(), { ...none, ready: 2 });
  deepEqual(await failedOf(jobs), []);
});

test('options that would not take effect are rejected', async () => {
  const jobs = queue(etcd, 'options');
  const wrong = [{ concurrency: 0 }, { attempts: 1.5 }, { attempts: '3' }, { backoff: 100 }, { ttlSeconds: -1 }];
  for (const options of [...wrong, { maxAttempts: 1 }, { lease: 1n }, { concurency: 2 }])
    throws(() => jobs.work(() => {}, options as never), new RegExp(Object.keys(options).join()));
  for (const options of [{ attempts: 3 }, { ttlSeconds: 5 }, { jobId: 'a' }, { id: '' }, { id: null }]) {
    await rejects(jobs.add('a', options as never), /has no option|the ID of an item/);
    throws(() => jobs.adding('a', options as never), /has no option|the ID of an item/);
  }
  await rejects(jobs.addAll(['a'], { id: 'a' } as never), /use add/);
  await rejects(jobs.take({ attempts: 1 } as never), /use work/);
  equal(await etcd.count({ prefix: 'options/' }), 0);
});

test('an item whose done fails in the client is retried, and then kept with that error', {
  timeout: 10_000,
}, async () => {
  const jobs = queue(etcd, 'mistaken');
  await jobs.add('a');
  const mistaken = etcd.txn();
  mistaken.then(etcd.at('never').put(''));
  await using _ = jobs.work((item) => item.done(mistaken), { attempts: 2, backoff: () => 1 });
  await untilThere(etcd, 'mistaken/failed/', 1);
  const [failed] = await failedOf(jobs);
  match(`${failed?.attempts} ${failed?.error}`, /^2 the result of then\(\) was not used/);
});

test('a worker takes items while others keep becoming due', async () => {
  const jobs = queue(etcd, 'due-stream');
  let additions = 0;
  const addDue: Interceptor = (next) => async (call) => {
    if (call.method === 'Txn' && additions++ < 30) await jobs.add('due', { delayMs: 1 }).then(() => sleep(3));
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [addDue] });
  await jobs.add('urgent', { priority: -1 });
  await jobs.add('due', { delayMs: 1 });
  await sleep(3);
  await using item = await queue(client, 'due-stream').take();
  equal(item.text(), 'urgent');
  ok(additions < 10, `${additions} transactions`);
});

test('large items that are due are read once, although each needs its own move', async () => {
  const jobs = queue(etcd, 'due-large');
  for (let i = 0; i < 6; i++) await jobs.add(new Uint8Array(600_000), { delayMs: 1 });
  await sleep(3);
  let transactions = 0;
  const count: Interceptor = (next) => (call) => {
    if (call.method === 'Txn') transactions++;
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [count] });
  await using _ = await queue(client, 'due-large').take();
  // Two scans, six moves and the claim, with a margin for a read.
  ok(transactions <= 10, `${transactions} transactions`);
});

for (const error of ['corrupt', 'quotaExceeded'] as const)
  test(`a worker without an error listener outlasts ${error}`, async () => {
    let rejections = 1;
    const reject: Interceptor = (next) => async (call) => {
      if (call.method === 'LeaseGrant' && rejections-- > 0) throw EtcdError.of(error);
      return next(call);
    };
    await using client = connect(member.clientUrl, { ...access, interceptors: [reject] });
    await queue(etcd, error).add('a');
    const { opened, open } = gate();
    await using _ = queue(client, error).work(open);
    await opened;
  });

test('a delay of 0 does not depend on the clock of the process that asks for it', async (t) => {
  const jobs = queue(etcd, 'no-delay');
  const nowMs = Date.now();
  const clock = t.mock.method(Date, 'now', () => nowMs + 3_600_000);
  await jobs.add('released');
  await (await jobs.take()).release({ delayMs: 0 });
  await jobs.add('added', { delayMs: 0 });
  await etcd
    .txn()
    .then(jobs.adding('in a transaction', { delayMs: 0 }))
    .commit();
  clock.mock.restore();
  deepEqual(await jobs.counts(), { ...none, ready: 3 });
});

/** Adds items whose workers have died `crashes` times. */
async function addOrphans(jobs: Queue, values: readonly string[], crashes: number): Promise<void> {
  await jobs.addAll(values);
  for (let i = 0; i < crashes; i++) {
    await using lease = await etcd.lease(60);
    for (const _ of values) await jobs.take({ lease });
  }
}

test('items that have crashed twice, or have one attempt left, run alone, also among those of another queue', async () => {
  const [twice, last] = [queue(etcd, 'crashed-twice'), queue(etcd, 'crashed-last')];
  await addOrphans(twice, ['a', 'b', 'c'], 2);
  await addOrphans(last, ['d', 'e'], 1);
  const [running, seen] = [new Set<string>(), [] as string[]];
  const handler = async (item: Item) => {
    running.add(item.text());
    await sleep(20);
    seen.push(`${[...running].join('+')} ${item.attempt}`);
    running.delete(item.text());
  };
  await using _ = twice.work(handler, { concurrency: 8 });
  await using __ = last.work(handler, { concurrency: 8, attempts: 2 });
  while (seen.length < 5) await sleep(10);
  deepEqual(seen.sort(), ['a 3', 'b 3', 'c 3', 'd 2', 'e 2']);
});

test('one crash, or any number of errors, leaves the concurrency as it is', { timeout: 20_000 }, async () => {
  const jobs = queue(etcd, 'crashed-once');
  await addOrphans(jobs, ['a', 'b', 'c'], 1);
  const gates = [gate(), gate(), gate()];
  let calls = 0;
  const handler = async ({ attempt }: Item) => {
    if (++calls % 3 === 0) gates[attempt - 2]?.open();
    await gates[attempt - 2]?.opened;
    if (attempt < 4) throw new Error('again');
  };
  await using _ = jobs.work(handler, { concurrency: 3, backoff: () => 0 });
  await gates[2]?.opened;
  equal(calls, 9);
});

test('a worker runs the items that a quota lets it claim, and reports when that is none', {
  timeout: 20_000,
}, async () => {
  await queue(etcd, 'over-quota').addAll(['a', 'b', 'c']);
  let capacity = 1;
  const quota: Interceptor = (next) => async (call) => {
    const isClaim = (call.message as Partial<TxnRequest> | undefined)?.success?.some(
      ({ requestPut }) => requestPut?.lease,
    );
    if (isClaim && call.key?.includes('/attempts/') && capacity-- <= 0) throw EtcdError.of('quotaExceeded');
    return next(call);
  };
  await using client = connect(member.clientUrl, { ...access, interceptors: [quota] });
  const handled: string[] = [];
  await using worker = queue(client, 'over-quota').work((item) => handled.push(item.text()), { concurrency: 3 });
  match(String(await once(worker, 'error')), /queue 'over-quota'.*quota exceeded/);
  deepEqual(handled, ['a']);
  capacity = 2;
  while (handled.length < 3) await sleep(10);
});
