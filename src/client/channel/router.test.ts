// Proves: the order in which a client tries its endpoints, and that only a better endpoint makes it leave one.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Health, Router } from './router.js';

/** Capital letters name preferred endpoints. */
function routing(names: string) {
  const all = [...names].map((name) => ({
    name,
    health: new Health(),
    isPreferred: name < 'a',
    isOpen: true,
    mayConnectSoon: () => true,
  }));
  type Target = (typeof all)[number];
  const probes: string[] = [];
  const router = new Router<Target>({ probe: ({ name }) => probes.push(name), checkIfLeader() {} });
  router.setEndpoints(all);
  let nowMs = 0;
  const pass = (ms: number) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 25) router.tick(() => 'none', nowMs);
    return nowMs;
  };
  const at = (name: string) => all[names.indexOf(name)] as Target;
  return { router, probes, pass, at, chosen: () => router.route(false, nowMs)?.name };
}

test('an open connection to a voter does not win over a preferred endpoint that has not been tried', () => {
  const { router, at, chosen } = routing('ABc');
  at('B').isOpen = false;
  router.failed(at('A'), 0);
  equal(chosen(), undefined);
  at('B').isOpen = true;
  equal(chosen(), 'B');
  router.failed(at('B'), 0);
  equal(chosen(), 'c');
});

test('an open connection to a preferred endpoint that has failed does not win over an untried voter', () => {
  const { router, at, chosen } = routing('Abc');
  at('c').isOpen = false;
  for (const name of 'Ab') router.failed(at(name), 0);
  equal(chosen(), undefined);
});

test('many failed calls cause one probe of each endpoint, and no move while none answers', () => {
  const { router, probes, pass, at, chosen } = routing('abc');
  for (let calls = 0; calls < 100; calls++) router.timedOut(at('a'), 200, pass(50));
  deepEqual([probes, chosen()], [['a', 'b', 'c'], 'a']);
});

for (const [laterMs, expected] of [
  [50, 'a'],
  [200, 'c'],
] as const)
  test(`if its member answers ${laterMs} ms after another, a client uses ${expected}`, () => {
    const { router, pass, at, chosen } = routing('abc');
    router.timedOut(at('a'), 200, 0);
    router.onProbeResult(at('c'), 'served', pass(800));
    router.onProbeResult(at('a'), 'served', pass(laterMs));
    pass(1000);
    equal(chosen(), expected);
  });
