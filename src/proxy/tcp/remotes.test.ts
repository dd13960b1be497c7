// Proves: endpoints take turns or get their share by weight, the preferred ones first, and inactive ones last.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { type Endpoint, type Remote, Remotes } from './remotes.js';

const at = (port: number, priority = 0, weight = 0): Endpoint => ({
  ...{ host: 'a', port, priority, weight },
  mustVerify: false,
});
const none: ReadonlySet<Remote> = new Set();

function remotesAt(endpoints: readonly Endpoint[], below = (_bound: number) => 0): Remotes {
  const remotes = new Remotes(below);
  remotes.replace(endpoints);
  return remotes;
}

const picks = (remotes: Remotes, count: number): (number | undefined)[] =>
  Array.from({ length: count }, () => remotes.pick(none)?.endpoint.port);

function setAside(remotes: Remotes, ...ports: readonly number[]): void {
  for (const remote of remotes.all) remote.isInactive = ports.includes(remote.endpoint.port);
}

test('without weights, endpoints take turns, except those set aside', () => {
  const remotes = remotesAt([at(1), at(2), at(3)]);
  deepEqual(picks(remotes, 6), [1, 2, 3, 1, 2, 3]);
  setAside(remotes, 2);
  deepEqual(picks(remotes, 4).sort(), [1, 1, 3, 3]);
  setAside(remotes, 1, 2, 3);
  deepEqual(picks(remotes, 3).sort(), [1, 2, 3], 'if all have failed, one may be back');
});

test('a lower priority number wins while one of its endpoints works', () => {
  const remotes = remotesAt([at(1, 5), at(2, 1), at(3, 1)]);
  deepEqual(picks(remotes, 4), [2, 3, 2, 3]);
  setAside(remotes, 2, 3);
  deepEqual(picks(remotes, 2), [1, 1]);
});

test('any order of tries reaches every endpoint once', () => {
  forSeeds(200, (random) => {
    const endpoints = Array.from({ length: 1 + random.below(6) }, (_, i) => at(i, random.below(3), random.below(4)));
    const remotes = remotesAt(endpoints, (bound) => random.below(bound));
    for (const remote of remotes.all) remote.isInactive = random.oneIn(3);
    const tried = new Set<Remote>();
    for (let next = remotes.pick(tried); next !== undefined; next = remotes.pick(tried)) {
      ok(!tried.has(next));
      tried.add(next);
    }
    equal(tried.size, endpoints.length);
  });
});

test('weights are shares, and an endpoint without one gets some connections too', () => {
  for (const [weights, sum] of [
    [[1, 3], 4],
    [[0, 1, 3], 5],
  ] as const) {
    let draw = 0;
    const remotes = remotesAt(
      weights.map((weight) => at(weight, 0, weight)),
      () => draw++ % sum,
    );
    const picked = picks(remotes, sum);
    for (const weight of weights) equal(picked.filter((port) => port === weight).length, weight || 1);
  }
});

test('endpoints that stay keep their state, and new ones that need a proof begin without it', () => {
  const remotes = remotesAt([at(1), at(2)]);
  setAside(remotes, 1);
  remotes.replace([at(3), { ...at(4), mustVerify: true }, at(1)]);
  deepEqual(
    remotes.all.map(({ address, isInactive }) => [address, isInactive]),
    [
      ['a:3', false],
      ['a:4', true],
      ['a:1', true],
    ],
  );
});
