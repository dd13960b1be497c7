// Proves: no transaction of a tool leaves an index marked as built that lacks a record, whenever a build begins or ends,
// and the search finds exactly the collections that hold a key.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../../base/bytes.js';
import { tokenValue } from '../../../base/keys/index-keys.js';
import { EtcdError } from '../../../client/errors.js';
import { tokenKeyOf } from '../../../diagnosis/indexes.js';
import { indexesService, kvService } from '../../../gen/api.js';
import { BatchWriter } from '../batch-writer.js';
import { forSeedsInTurn, ModelCluster } from './fixtures/model-cluster.js';
import { IndexGuard } from './index-guard.js';
import { batchKeysMax } from './txn-steps.js';

const tokenOf = (collection: string) => text(tokenKeyOf(collection));
const put = (key: string, value = '{}') => ({ key: utf8(key), put: { value: utf8(value) } });

function guardOf(model: ModelCluster, around?: Parameters<ModelCluster['callerFor']>[1], prefixBytesMax?: number) {
  const caller = model.callerFor('tool', around);
  const guard = new IndexGuard(
    { txn: (txn) => caller.call(kvService.txn, txn), covering: (keys) => caller.call(indexesService.covering, keys) },
    { errorOf: ({ reason, key }) => new Error(`${reason} ${text(key)}`), prefixBytesMax },
  );
  return { guard, writer: new BatchWriter(guard.around(caller), () => {}) };
}

const entriesOf = (model: ModelCluster, collection: string, name: string) =>
  [...model.pairs]
    .filter(([key]) => key.startsWith(collection))
    .map(([key, { value }]) => `${tokenOf(collection)}${name}/${text(value)}/${key.slice(collection.length)}`);

/** The client's build, one request at a time. */
function* build(model: ModelCluster, collection: string, name: string): Generator<void> {
  const token = tokenOf(collection);
  if (!model.pairs.has(token)) model.write('client', token, tokenValue);
  const created = model.pairs.get(token)?.createRevision;
  const entries = entriesOf(model, collection, name);
  yield;
  for (const entry of entries) if (!model.pairs.has(entry)) model.write('client', entry, '');
  yield;
  if (model.pairs.get(token)?.createRevision !== created) return;
  model.write('client', token + name, '');
  model.write('client', token, tokenValue);
}

test('a marked index has all records after each transaction', async () => {
  let marked = 0;
  await forSeedsInTurn(60, async (random) => {
    const model = new ModelCluster();
    model.opsMax = random.pick([128, 24]);
    model.isMember = random.oneIn(2);
    const [collections, names] = [
      ['a/', 'b:', 'c/d/'],
      ['x', 'x-2', 'y'],
    ];
    const builds: Generator<void>[] = [];
    const { writer } = guardOf(model, (request) => {
      if (random.oneIn(3)) builds.push(build(model, random.pick(collections), random.pick(names)));
      for (const each of builds) for (let steps = random.below(4); steps > 0; steps--) each.next();
      const response = request();
      for (const collection of collections)
        for (const name of names.filter((each) => model.pairs.has(tokenOf(collection) + each))) {
          marked++;
          for (const entry of entriesOf(model, collection, name)) ok(model.pairs.has(entry), `${entry} is missing`);
        }
      return response;
    });
    for (let batch = 0; batch < 8; batch++) {
      const keys = Array.from({ length: 1 + random.below(20) }, () => random.pick(collections) + random.below(30));
      await writer.send(
        [...new Set(keys)].map((key) => ({
          ...put(key, `${batch}`),
          modRevision: model.pairs.get(key)?.modRevision ?? 0,
        })),
      );
    }
  });
  ok(marked > 0);
});

test('without the service, collections are found whatever their prefixes end in, and no others', async () => {
  await forSeedsInTurn(24, async (random) => {
    const model = new ModelCluster();
    model.isMember = false;
    const word = (lengthMax: number) =>
      Array.from({ length: 1 + random.below(lengthMax) }, () => random.pick([...'aaab/!'])).join('');
    for (let count = random.pick([0, 50, 400]); count > 0; count--) model.write('client', word(12), '1');
    const collections = new Set(Array.from({ length: 6 }, () => word(10)));
    for (const collection of collections) model.write('client', tokenOf(collection), tokenValue);
    const keys = Array.from({ length: random.pick([1, 5, 200]) }, () => word(random.pick([12, 30])));
    for (const key of keys.slice(0, 2).filter(({ length }) => length > 2)) {
      collections.add(key.slice(0, -1));
      model.write('client', tokenOf(key.slice(0, -1)), tokenValue);
    }
    if (random.oneIn(3)) for (let count = 0; count < 1100; count++) model.write('client', `aa${count}`, '1');
    const indexed = await guardOf(model).guard.check(keys.map((key) => put(key)));
    const expected = [...collections].filter((prefix) => keys.some((key) => key.startsWith(prefix)));
    deepEqual(indexed.map(text).sort(), expected.sort());
  });
});

test('values that are not JSON, and deletions of records, cost no request and keep the index', async () => {
  const model = new ModelCluster();
  Array.from(build(model, 'a/', 'x'));
  await guardOf(model).writer.send([put('a/text', 'plain'), { key: utf8('a/gone'), put: undefined }]);
  deepEqual([model.requests, model.pairs.has('a#index/x')], [1, true]);
  await guardOf(model).writer.send([{ key: utf8('a#index/x/1/gone'), put: undefined }]);
  equal(model.pairs.has('a#index/x'), false);
});

test("another program's keys in the place of an index are kept", async () => {
  const model = new ModelCluster();
  for (const key of ['page#index/', 'page#index/top']) model.write('client', key, 'text');
  const { guard, writer } = guardOf(model);
  deepEqual(await guard.check([put('page/1')]), []);
  await writer.send([put('page/1')]);
  deepEqual([...model.pairs.keys()], ['page#index/', 'page#index/top', 'page/1']);
});

test('a mark without a token counts only together with an entry', async () => {
  for (const isMember of [true, false]) {
    const model = Object.assign(new ModelCluster(), { isMember });
    for (const key of ['old#index/x', 'old#index/x/no-entry', 'page#index/']) model.write('client', key, '');
    await guardOf(model).writer.send([put('page/1')]);
    await rejects(guardOf(model).writer.send([put('old/1')]), /mark old#index\/x$/);
    model.write('client', 'old#index/x/"a/b"/0', '');
    await guardOf(model).writer.send([put('old/1')]);
    deepEqual([...model.pairs.keys()].sort(), [
      'old#index/x/"a/b"/0',
      'old#index/x/no-entry',
      'old/1',
      'page#index/',
      'page/1',
    ]);
  }
});

test('a build whose token is not compared is invalidated right after the transaction', async () => {
  for (const isMember of [true, false])
    for (const collection of ['a/'.repeat(20), 'user', 'v1/item2'])
      for (let requestsBefore = 0; requestsBefore < 6; requestsBefore++) {
        const model = Object.assign(new ModelCluster(), { isMember });
        const { writer } = guardOf(model, (request) => {
          if (model.requests === requestsBefore) Array.from(build(model, collection, 'x'));
          return request();
        });
        await writer.send([put(`${collection}1`)]);
        const isMarked = model.pairs.has(`${tokenOf(collection)}x`);
        const hasEntry = entriesOf(model, collection, 'x').every((entry) => model.pairs.has(entry));
        ok(hasEntry || !isMarked, `${collection}, after ${requestsBefore} requests`);
      }
});

test('a failure of the look-up after a transaction does not say that nothing was written', async () => {
  const model = new ModelCluster();
  const { writer } = guardOf(model, (request) => {
    if (model.pairs.has('a/1')) throw EtcdError.of('noLeader');
    return request();
  });
  await rejects(writer.send([put('a/1')]), (cause: EtcdError) => cause.is('outcomeUnknown'));
});

test('existing keys with long names take one look-up before a batch, and one after it', async () => {
  for (const isMember of [true, false]) {
    const model = Object.assign(new ModelCluster(), { isMember });
    const keys = [1, 2, 3].flatMap((tenant) =>
      Array.from({ length: 200 }, (_, at) => `/tenants/t${tenant}/0c9f2a6e7d414b8a9c553f1e8d2b7a60/config/${at}`),
    );
    for (const key of keys) model.write('client', key, '{}');
    const { writer } = guardOf(model);
    for (const key of keys.sort()) await writer.add(put(key));
    await writer.flush();
    ok(model.requests <= 3 * Math.ceil(keys.length / batchKeysMax) + 2, `${model.requests} requests`);
  }
});

test('a mirror invalidates an index that is first built while it runs, also by 0.9.0', async () => {
  for (const isMember of [true, false]) {
    const model = Object.assign(new ModelCluster(), { isMember });
    const { writer } = guardOf(model, undefined, 'old/'.length);
    await writer.send([put('old/1')]);
    for (const key of ['old#index/x', 'old#index/x/1/1']) model.write('client', key, '');
    await writer.send([put('old/2')]);
    equal(model.pairs.has('old#index/x'), false);
  }
});
