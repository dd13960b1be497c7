// Proves: whatever the order in which members read and register, exactly as many as the size key says form one cluster,
// and the others are told that it is full. Mistakes in the registry are rejected.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import {
  nextStep,
  type Registrant,
  type Registry,
  registrantOf,
  registryKeys,
  retryMsOf,
  type Step,
} from './discovery.js';

const registrant = (name: string, port: number) => registrantOf(name, [`http://127.0.0.1:${port}`], 'token');

/** The keys of one token. A key that is written again keeps its place. */
class Keys {
  readonly members = new Map<string, string>();
  constructor(readonly size: string) {}
  get registry(): Registry {
    return { size: this.size, registrants: [...this.members].map(([id, urls]) => ({ id, urls })) };
  }
}

class Starting {
  #hasRegistered = false;
  step: Step | undefined;
  constructor(
    readonly own: Registrant,
    readonly keys: Keys,
  ) {}

  get isDone(): boolean {
    return this.step?.kind === 'joined' || this.step?.kind === 'rejected';
  }

  /** Reads the registry or acts on what it has read. Others may act in between. */
  go(): void {
    if (this.step?.kind === 'register') {
      this.keys.members.set(this.own.id, this.own.urls);
      this.#hasRegistered = true;
      this.step = undefined;
    } else this.step = nextStep(this.own, this.#hasRegistered, this.keys.registry);
  }

  restart(): void {
    this.#hasRegistered = false;
    this.step = undefined;
  }
}

function play(random: Random): void {
  const size = 1 + random.below(5);
  const keys = new Keys(String(size));
  const all = Array.from({ length: size + random.below(4) }, (_, i) => new Starting(registrant(`m${i}`, i + 1), keys));
  while (all.some(({ isDone }) => !isDone)) {
    const one = random.pick(all);
    if (random.oneIn(10)) one.restart();
    else if (!one.isDone) one.go();
  }
  const clusters = all.flatMap(({ step }) => (step?.kind === 'joined' ? [step.initialCluster] : []));
  equal(clusters.length, size);
  equal(new Set(clusters).size, 1);
  for (const { own, step } of all) {
    equal(clusters[0]?.split(',').includes(own.urls), step?.kind === 'joined');
    if (step?.kind === 'rejected') equal(step.reason, 'discovery: cluster is full');
  }
}

test('any order of reading, registering and restarting', () => forSeeds(500, play));

const [a, b, c] = [registrant('a', 1), registrant('b', 2), registrant('c', 3)];
const named = (id: string, urls: string): Registrant => ({ id, urls });
const cases: readonly (readonly [string, string | undefined, readonly Registrant[], string])[] = [
  ['no size', undefined, [], 'size key not found'],
  ['a size that is no number', 'x', [], 'size key is bad'],
  ['a size with a unit', '3x', [], 'size key is bad'],
  ['size 0', '0', [], 'size key is bad'],
  ['a negative size', '-1', [], 'size key is bad'],
  ['enough others', '2', [b, c], 'cluster is full'],
  ['another member of this name', '3', [named('1', 'a=http://127.0.0.1:9')], 'found duplicate name "a"'],
  ['two others of one name', '4', [b, named('1', 'b=http://127.0.0.1:9')], 'found duplicate name "b"'],
  [
    'another member with these URLs',
    '2',
    [{ ...a, urls: b.urls }],
    'found duplicate id: another member has the same peer URLs',
  ],
  ['an invalid URL', '2', [a, named('1', 'b=foo')], 'invalid peer URL'],
];
for (const [what, size, registrants, reason] of cases)
  test(`refused: ${what}`, () =>
    deepEqual(nextStep(a, true, { size, registrants }), { kind: 'rejected', reason: `discovery: ${reason}` }));

test('values that name no member are ignored', () => {
  const registrants = [named('1', 'nonsense'), a];
  deepEqual(nextStep(a, true, { size: '+1', registrants }), { kind: 'joined', initialCluster: 'a=http://127.0.0.1:1' });
  deepEqual(nextStep(a, true, { size: '2', registrants }), { kind: 'wait', size: 2, found: 1 });
});

test('a registration that was deleted is repeated', () => {
  deepEqual(nextStep(a, true, { size: '2', registrants: [b] }), { kind: 'register' });
});

// The id is the one under which Go etcd registers.
test('keys and values', () => {
  const own = registrantOf('a', ['http://127.0.0.1:23801'], 'odd//./x/../');
  deepEqual(own, { id: '3be29860c1e8dab9', urls: 'a=http://127.0.0.1:23801' });
  equal(registryKeys('odd//./x/../').members + own.id, '/_etcd/registry/odd/members/3be29860c1e8dab9');
  equal(registryKeys('https://host/t').size, '/_etcd/registry/https:/host/t/_config/size');
});

test('the waits after failures grow to about four minutes', () => {
  deepEqual([1, 2, 3, 8, 9, 1000].map(retryMsOf), [2000, 4000, 8000, 256_000, 256_000, 256_000]);
});
