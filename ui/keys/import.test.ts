// Proves: an import writes keys in order, retries transient failures, and always reports its progress.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Init } from '../../src/base/message-table';
import { EtcdError } from '../../src/client/errors';
import type { TxnRequest } from '../../src/gen/api';
import { grpcCode } from '../../src/wire/grpc/service';
import { bytesOf, shownKey } from '../api/bytes';
import { Import } from './import';
import { planToKeep, planToOverwrite } from './import-plan';

const rejected = (text: string) =>
  new EtcdError(grpcCode.unknown, text, { isOutcomeUnknown: text.endsWith('timed out') });
const lost = () => new EtcdError(grpcCode.unavailable, 'no response', { isOutcomeUnknown: true });
const numbered = (count: number) => Array.from({ length: count }, (_, i) => `k${i}`);

/** A store that keeps existing keys. `before` sees each transaction first, and may throw. */
function importOf(keys: readonly string[], before: (batch: readonly string[]) => void = () => {}) {
  const [stored, stop] = [new Set(['exists']), new AbortController()];
  const batches: number[] = [];
  const progress: string[] = [];
  const job = new Import(
    planToKeep(keys.map((key) => ({ key: bytesOf(key), value: bytesOf(''), lease: key === 'leased' ? 1n : 0n }))),
    {
      async call<Response>(_: unknown, request: unknown) {
        const { compare = [] } = request as Init<TxnRequest>;
        const batch = compare.map(({ key = new Uint8Array() }) => shownKey(key));
        batches.push(batch.length);
        before(batch);
        const results = batch.map((key) => ({ succeeded: !stored.has(key) && stored.add(key).has(key) }));
        return { ...results[0], responses: results.map((responseTxn) => ({ responseTxn })) } as Response;
      },
    },
    { stopped: stop.signal, setProgress: (text) => progress.push(text) },
  );
  return { run: () => job.run(), stop: () => stop.abort(), stored: () => [...stored].slice(1), batches, progress };
}

/** Runs `work` without waiting out the pauses between attempts. */
async function withoutPauses<T>({ mock }: TestContext, work: () => Promise<T>): Promise<T> {
  mock.timers.enable({ apis: ['setTimeout'] });
  const result = work();
  const settled = Promise.allSettled([result]);
  while ((await Promise.race([settled, nextTurn()])) === undefined) mock.timers.runAll();
  return result;
}

test('all keys are put, in transactions that a member accepts', async () => {
  const job = importOf(numbered(300));
  equal(await job.run(), 'Imported 300 of 300 keys.');
  deepEqual(job.stored(), numbered(300));
  deepEqual(job.batches, [100, 100, 100]);
  deepEqual(job.progress, ['0 / 300', '100 / 300', '200 / 300']);
});

test('an empty file sends nothing', async () => {
  const job = importOf([]);
  equal(await job.run(), 'Imported 0 of 0 keys.');
  deepEqual(job.batches, []);
});

test('keys that exist and keys that had a lease are counted apart', async () => {
  const job = importOf(['a', 'leased', 'exists']);
  equal(await job.run(), 'Imported 1 of 3 keys. 1 already existed. Skipped 1 with a lease.');
  deepEqual(job.stored(), ['a']);
});

test('a stopped import sends no further transaction', async () => {
  const job = importOf(numbered(1000), () => job.stop());
  equal(await job.run(), 'Stopped. Imported 100 of 1,000 keys.');
  deepEqual(job.batches, [100]);
});

test('the key that is refused is named, and all before it are put', async () => {
  for (const at of [0, 1, 99, 100, 199]) {
    const job = importOf(numbered(200), (batch) => {
      if (batch.includes(`k${at}`)) throw rejected('etcdserver: permission denied');
    });
    await rejects(job.run(), new RegExp(`^Error: k${at}: etcdserver: permission denied. Imported ${at} of 200 keys.`));
    deepEqual(job.stored(), numbered(at));
  }
});

test('an election and a lost connection are outlasted', async (t) => {
  const failures = [rejected('etcdserver: request timed out'), lost()];
  const job = importOf(['a', 'b'], () => {
    if (failures.length > 0) throw failures.shift();
  });
  equal(await withoutPauses(t, job.run), 'Imported 2 of 2 keys.');
  deepEqual(job.batches, [2, 2, 2]);
});

test('a value that is too large is named once, without advice to try again', async () => {
  const job = importOf(['a', 'huge'], (batch) => {
    if (batch.length !== 1 || batch[0] === 'huge') throw rejected('etcdserver: request is too large');
  });
  await rejects(job.run(), /^Error: huge: [^/]*too large\. Imported 1 of 2 keys\.$/);
});

test('a rate limit never ends the import', async (t) => {
  const job = importOf(['a'], () => {
    if (job.batches.length < 30) throw rejected('quorate: rate limit exceeded: 5 writes a second');
  });
  equal(await withoutPauses(t, job.run), 'Imported 1 of 1 keys.');
});

for (const [reason, attempts] of [
  ['no leader', 10],
  ['mvcc: database space exceeded', 1],
] as const)
  test(`"${reason}" ends the import at attempt ${attempts}`, async (t) => {
    const job = importOf(['a', 'b'], () => {
      throw rejected(`etcdserver: ${reason}`);
    });
    await rejects(withoutPauses(t, job.run), new RegExp(`a: etcdserver: ${reason}. Imported 0 of 2 keys.`));
    equal(job.batches.length, attempts);
  });

test('a transaction that timed out is reported as possibly written', async (t) => {
  const job = importOf(['a', 'b'], () => {
    throw rejected('etcdserver: request timed out');
  });
  await rejects(withoutPauses(t, job.run), /Imported 0 of 2 keys. The next 2 may also have been written./);
});

test('keys that a retry finds written are not said to have existed', async (t) => {
  const failures = [lost()];
  const job = importOf(['exists'], () => {
    if (failures.length > 0) throw failures.shift();
  });
  match(await withoutPauses(t, job.run), /^Imported 0 of 1 keys. A response was lost, so 1 more may have/);
});

test('an overwrite is conditional on the revisions that its plan has seen', async () => {
  const stored = new Map([
    ['other', { value: bytesOf('old'), modRevision: 5, lease: 0n }],
    ['same', { value: bytesOf('new'), modRevision: 6, lease: 0n }],
    ['expires', { value: bytesOf('new'), modRevision: 7, lease: 9n }],
    ['lock/9', { value: bytesOf(''), modRevision: 8, lease: 9n }],
  ]);
  const pair = (key: string, value = 'new') => ({ key: bytesOf(key), value: bytesOf(value), lease: 0n });
  const file = [
    pair('fresh', 'first'),
    pair('other'),
    pair('same'),
    pair('expires'),
    pair('fresh'),
    pair('lock/9'),
    pair('a#index/b', ''),
    pair('a#index/b/1/c', ''),
    pair('b#indexes', ''),
  ];
  const plan = await planToOverwrite(file, async (keys) => keys.map((key) => stored.get(shownKey(key))));
  deepEqual(
    plan.puts.map(({ key, value, revision, losesLease }) => [shownKey(key), shownKey(value), revision, losesLease]),
    [
      ['fresh', 'new', 0, false],
      ['other', 'new', 5, false],
      ['expires', 'new', 7, true],
      ['b#indexes', '', 0, false],
    ],
  );
  deepEqual([plan.same, plan.omitted], [1, 3]);
});
