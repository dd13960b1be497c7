// Proves: an undo does what a plain model says, beside other writers and wherever it is cut off, and can itself be undone.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../../base/bytes.js';
import type { Random } from '../../../base/random.js';
import { type Event, EventEventType, type KeyValue } from '../../../gen/api.js';
import { forSeedsInTurn, ModelCluster } from '../bulk/fixtures/model-cluster.js';
import { Authorship, author } from './authorship.js';
import { type Reversal, reverse, stepsOf } from './reversal.js';

const stateOf = (pair: KeyValue | undefined) => pair && `${text(pair.value)} ${pair.lease}`;

/** Values repeat, so that a key can return to its old value. */
function write(model: ModelCluster, random: Random, keys: number, user: string): string {
  const key = `${random.pick(['app/', 'app/', 'app/', 'apple/'])}${random.below(keys)}`;
  model.write(user, key, random.oneIn(4) ? undefined : `v${random.below(4)}`, random.oneIn(8) ? 0xfffn : 0n);
  return key;
}

/** The oracle: the keys that an undo may write, and the state that each gets. */
function wantedBy(model: ModelCluster, revision: number, by: string | undefined): Map<string, string | undefined> {
  const old = model.pairsAt(revision);
  const keys = [...new Set(model.changes.map(({ key }) => key))].filter((key) => {
    const pairs = [old.get(key), model.pairs.get(key)];
    const users = model.changes.filter((each) => each.key === key && each.revision > revision).map(({ user }) => user);
    const isPlain = pairs.every((pair) => !pair?.lease);
    const isOwn = by === undefined || users.every((user) => user === by);
    return key.startsWith('app/') && stateOf(pairs[0]) !== stateOf(pairs[1]) && isPlain && isOwn;
  });
  return new Map(keys.map((key) => [key, stateOf(old.get(key))]));
}

function jobOf(model: ModelCluster, revision: number, by: string | undefined, bytesMax?: number): Reversal {
  const span = model.changes.filter((change) => change.revision > revision && change.key.startsWith('app/'));
  const authorship = new Authorship(async function* (first) {
    for (const { key, user } of span.filter((change) => change.key >= text(first)))
      yield { key: utf8(key), author: user === by ? author.user : user === '?' ? author.unknown : author.other };
  }, bytesMax);
  const planRevision = model.revision;
  async function* eventsUntil(last: number): AsyncGenerator<Event[]> {
    yield model.changes
      .filter((change) => planRevision < change.revision && change.revision <= last && change.key.startsWith('app/'))
      .map(({ key, revision: modRevision, pair }) => {
        const type = pair ? EventEventType.PUT : EventEventType.DELETE;
        return { type, kv: pair ?? { key: utf8(key), modRevision } } as Event;
      });
  }
  return { prefix: utf8('app/'), revision, planRevision, eventsUntil, ...(by !== undefined && { authorship }) };
}

const cutOff = new Error('cut off');

test('an undo writes what the model says, and keeps and reports what is written meanwhile', async () => {
  const seen = new Set<string>();
  await forSeedsInTurn(120, async (random) => {
    const [model, keys] = [new ModelCluster(), random.pick([3, 20, 300])];
    for (let count = keys; count > 0; count--) write(model, random, keys, 'ada');
    const { revision } = model;
    for (let count = 2 * keys; count > 0; count--)
      write(model, random, keys, random.pick(['deploy', 'deploy', 'deploy', 'ada', '?']));
    model.opsMax = random.pick([128, 128, 8]);
    const by = random.pick([undefined, 'deploy']);
    // Each round plans anew. The last one is neither disturbed nor cut off.
    for (const isLast of [false, false, true]) {
      const [wanted, planned] = [wantedBy(model, revision, by), new Map(model.pairs)];
      const job = jobOf(model, revision, by, random.pick([300, 3000, 1 << 20]));
      const reported = new Map<string, string>();
      const writersOf = (key: string) =>
        model.changes.filter((each) => each.key === key && each.revision > job.planRevision).map(({ user }) => user);
      let requestsLeft = isLast || random.oneIn(2) ? -1 : random.below(12);
      const cluster = model.callerFor('undo', (request) => {
        for (let count = isLast ? 0 : random.below(3); count > 0; count--) write(model, random, keys, 'ada');
        const [before, first] = [new Map(model.pairs), model.changes.length];
        const response = request();
        for (const { key, pair } of model.changes.slice(first)) {
          ok(wanted.has(key), `${key} is not in the plan`);
          if (reported.get(key) === 'written') {
            deepEqual([pair, writersOf(key).slice(-3)], [undefined, ['ada', 'undo', 'undo']], `${key} is taken back`);
            continue;
          }
          equal(stateOf(pair), wanted.get(key), key);
          equal(before.get(key), planned.get(key), `a later write of ${key} is lost`);
        }
        if (requestsLeft-- === 0) throw cutOff;
        return response;
      });
      const isComplete = await reverse(cluster, job, ({ key }, outcome) => reported.set(text(key), outcome)).then(
        () => true,
        (cause) => (cause === cutOff ? false : Promise.reject(cause)),
      );
      const own = new Set(
        model.changes.filter((each) => each.user === 'undo' && each.revision > job.planRevision).map(({ key }) => key),
      );
      for (const [key, outcome] of reported) equal(['written', 'takenBack'].includes(outcome), own.has(key), key);
      for (const [key, outcome] of isComplete ? reported : [])
        ok(outcome !== 'written' || writersOf(key).slice(-2).join() !== 'ada,undo', `a deletion of ${key} is lost`);
      if (isComplete) deepEqual([...reported.keys()].sort(), [...wanted.keys()].sort());
      if (isLast) equal(wantedBy(model, revision, by).size, 0);
      for (const outcome of [...reported.values(), isComplete ? 'complete' : 'cut off']) seen.add(outcome);
    }
  });
  deepEqual([...seen].sort(), ['complete', 'conflict', 'cut off', 'takenBack', 'written']);
});

test("undoing an undo by its own user brings back the state before it, and keeps other users' writes", async () => {
  await forSeedsInTurn(50, async (random) => {
    const model = new ModelCluster();
    for (let count = 60; count > 0; count--) write(model, random, 20, 'ada');
    const job = jobOf(model, 30, undefined);
    const expected = new Map(model.pairs);
    await reverse(model.callerFor('undo'), job, () => {});
    model.write('ada', 'app/1', 'later');
    expected.set('app/1', model.pairs.get('app/1') as KeyValue);
    await reverse(model.callerFor('undo'), jobOf(model, job.planRevision, 'undo'), () => {});
    const states = (pairs: typeof expected) => [...pairs].map(([key, pair]) => `${key} ${stateOf(pair)}`).sort();
    deepEqual(states(model.pairs), states(expected));
  });
});

test('the plan says why it leaves a key alone', async () => {
  const model = new ModelCluster();
  model.write('ada', 'app/expired', '1', 9n);
  const { revision } = model;
  model.write('deploy', 'app/expired', undefined);
  model.write('deploy', 'app/leased', '1', 9n);
  model.write('deploy', 'app/users#index/email', '');
  model.write('ada', 'app/users#index/email/"a"/ada', '');
  for (const [key, ...users] of [
    ['others', 'ada'],
    ['shared', 'deploy', 'ada'],
    ['unknown', '?', 'deploy'],
  ])
    for (const user of users) model.write(user, `app/${key}`, user);
  const steps = await Array.fromAsync(stepsOf(model.callerFor('undo'), jobOf(model, revision, 'deploy')));
  deepEqual(
    steps.map(({ action }) => action),
    ['leased', 'leased', 'shared', 'unknownAuthor', 'index'],
  );
});

test('a finished job does not return while a later one with its ID is running', async () => {
  const model = new ModelCluster();
  const itemOf = (n: number, id: string) => `50000/${`${n}`.repeat(16)}/000-${`${n}`.repeat(36)}.${id}`;
  const finished = [itemOf(1, 'acct'), itemOf(2, 'other')].map((item) => `app/jobs/ready/${item}`);
  for (const key of finished) model.write('ada', key, '1');
  const { revision } = model;
  for (const key of finished) model.write('ada', key, undefined);
  model.write('ada', `app/jobs/taken/${itemOf(3, 'acct')}`, '1');
  model.write('ada', `app/jobs/worker/${itemOf(3, 'acct')}`, '', 9n);
  const steps = await Array.fromAsync(stepsOf(model.callerFor('undo'), jobOf(model, revision, undefined)));
  deepEqual(
    steps.map(({ action }) => action),
    ['running', 'recreate', 'running', 'leased'],
  );
});
