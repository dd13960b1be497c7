// Proves: the benchmark of mixed loads draws bounded loads of every kind, runs each kind, and reaches the right verdicts.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { drawLoad, inFlightBytesMax } from './draw.js';
import { measure } from './measure.js';
import { overloadOf } from './overload-draw.js';
import { measureOverload } from './overload-measure.js';
import { incidentsOf } from './overload-summary.js';
import { compare, summarize } from './summary.js';

const loads = Array.from({ length: 5000 }, (_, seed) => drawLoad(seed));

/** Counts only the values, in requests, responses and events. */
function inFlightBytesOf({ activities }) {
  const { watchers = 0, prevKv = false } = activities.find(({ kind }) => kind === 'watchers') ?? {};
  const bytesOf = ({ kind, callers, valueBytes, keys, width = 1, events, isReadOnly }) => {
    if (kind === 'watchers' || kind === 'compaction') return 0;
    if (kind === 'expiry' || kind === 'deletions') return keys * valueBytes * (prevKv ? watchers : 0);
    if (kind === 'replays' || kind === 'snapshots') return callers * (events ?? keys) * valueBytes;
    const isWatched = kind === 'writers' || isReadOnly === false;
    return callers * width * valueBytes * (1 + (isWatched ? watchers * (prevKv ? 2 : 1) : 0));
  };
  return activities.reduce((sum, activity) => sum + bytesOf(activity), 0);
}

test('a seed gives the same load, with valid sizes and bounded bytes in flight', () => {
  for (const load of loads) {
    const text = JSON.stringify(load);
    deepEqual(drawLoad(load.seed), load);
    ok(inFlightBytesOf(load) <= inFlightBytesMax, text);
    for (const { kind, rate = 1, ...sizes } of load.activities) {
      const isValid = (size) => typeof size === 'boolean' || (Number.isInteger(size) && size > 0);
      ok(rate > 0 && Object.values(sizes).every(isValid), text);
      ok((sizes.width ?? 0) <= (sizes.keys ?? 0) && (sizes.valueBytes ?? 10) >= 10, text);
    }
  }
});

test('the loads have every kind, and sizes across orders of magnitude', () => {
  const activities = loads.flatMap((load) => load.activities);
  equal(new Set(activities.map(({ kind }) => kind)).size, 10);
  for (const [name, min, max] of [
    ['valueBytes', 10, 1_000_000],
    ['callers', 1, 5000],
    ['watchers', 1, 5000],
  ]) {
    const sizes = activities.flatMap((activity) => activity[name] ?? []);
    ok(Math.min(...sizes) === min && Math.max(...sizes) <= max && Math.max(...sizes) > 0.9 * max, name);
  }
});

function resultOf(server, { p99Ms = 10, done = 100, errors = 0, ...outcome } = {}) {
  return {
    load: loads[1],
    server,
    pass: 'new',
    elections: 0,
    isLeaseLost: false,
    kills: [],
    violations: [],
    probes: { get: { done: 400, p99Ms, errors } },
    activities: { writers: { done, p99Ms: 1 } },
    ...outcome,
  };
}

const compared = (ours, theirs) => compare([resultOf('quorate', ours), resultOf('etcd', theirs)], 'quorate');

test("only etcd's incident of the same kind excuses one, and nothing excuses a wrong event", () => {
  const incidents = [{ elections: 1 }, { isLeaseLost: true }, { kills: ['m1: SIGKILL'] }, { failure: 'timed out' }];
  for (const ours of incidents)
    for (const theirs of incidents) equal(compared(ours, theirs).broken.length, ours === theirs ? 0 : 1);
  deepEqual(compared({ violations: ['twice'] }, { violations: ['twice'] }).broken, ['seed 1: twice']);
});

test('a probe is slow if it takes 50 ms and longer than on etcd, or if it fails', () => {
  deepEqual(compared({ p99Ms: 49 }, { p99Ms: 1 }).slow, []);
  deepEqual(compared({ p99Ms: 80 }, { p99Ms: 80 }).slow, []);
  deepEqual(compared({ p99Ms: 81 }, { p99Ms: 80 }).slow, [1]);
  deepEqual(compared({ errors: 1 }, {}).slow, [1]);
  deepEqual(compared({ p99Ms: 81 }, { kills: ['m1: SIGKILL'] }).incomparable, [1]);
});

test('a starved activity misses the aim, until a repeated run replaces it', () => {
  const results = [resultOf('quorate', { done: 20 }), resultOf('etcd')];
  match(summarize(results, 5), /writers, done +20 +100 +4\.8\n.*MISSED +aim: no probe or activity/s);
  match(summarize([...results, resultOf('quorate')], 5), /met +aim: no probe or activity/);
});

test('puts are compared apart for new and warm clusters, and for one and three members', () => {
  const putOf = (server, pass, members, seed, p99Ms) =>
    resultOf(server, { pass, load: { ...loads[1], seed, members }, probes: { put: { done: 400, p99Ms, errors: 0 } } });
  const results = ['new', 'warm'].flatMap((pass) => [
    ...[10, 30, 500].flatMap((ms, seed) => [putOf('quorate', pass, 1, seed, ms), putOf('etcd', pass, 1, seed, 20)]),
    ...[putOf('quorate', pass, 3, 3, 5), putOf('etcd', pass, 3, 3, 20), putOf('quorate', pass, 3, 4, 900)],
  ]);
  const rows = summarize(results, 0).split('\n').slice(-4);
  deepEqual(
    rows.map((row) => row.replaceAll(/ +/g, ' ')),
    ['new 1 3 30 20 met', 'new 3 1 5 20 met', 'warm 1 3 30 20 MISSED', 'warm 3 1 5 20 met'],
  );
});

const small = { callers: 2, connections: 2, rate: 2, valueBytes: 20_000, keys: 16, width: 2, events: 32, leases: 4 };
const groups = [
  ['writers', 'transactions', 'deletions', 'expiry', 'replays', 'watchers'],
  ['gets', 'lists', 'compaction', 'snapshots'],
];

for (const program of ['quorate', 'etcd'])
  for (const [i, kinds] of groups.entries())
    test(`${program} makes progress with ${kinds.join(', ')}`, async () => {
      const activities = kinds.map((kind) => ({ kind, ...small, watchers: 5, prevKv: true }));
      const cluster = { members: i === 0 ? 3 : 1, isTls: i === 0, identities: 16, isLeaderOnly: false };
      // One second pass is enough to show that the generators can run again.
      const count = program === 'quorate' && i === 1 ? 2 : 1;
      const outcomes = await measure({ seed: 0, seconds: 4, ...cluster, activities }, program, count);
      equal(outcomes.length, count);
      const outcome = outcomes.at(-1);
      deepEqual([outcome.failure, outcome.violations, outcome.kills], [undefined, [], []]);
      const meters = { ...outcome.probes, ...outcome.activities };
      for (const name of ['get', 'put', 'renewal', 'event', 'progress', ...kinds]) {
        const { done, offered, errors } = meters[name];
        ok(done > 0 && done <= offered && errors === 0, `${name}: ${JSON.stringify(meters[name])}`);
      }
    });

test('an overload exceeds its memory limit, and the seeds draw every kind of client', () => {
  const overloads = Array.from({ length: 2000 }, (_, seed) => overloadOf(String(seed)));
  for (const { name, crowds, memoryMiB } of overloads) {
    const { callers: watchers = 1 } = crowds.find(({ kind }) => kind === 'watchers') ?? {};
    const bytesOf = ({ kind, callers, valueBytes = 0, width = 1 }) =>
      callers * valueBytes * (kind === 'puts' ? watchers : width);
    ok(crowds.reduce((sum, crowd) => sum + bytesOf(crowd), 0) > memoryMiB * 2 ** 20, name);
    ok(
      crowds.every(({ valueBytes = 10 }) => valueBytes >= 10 && valueBytes <= 1e6),
      name,
    );
  }
  const crowds = overloads.flatMap((load) => load.crowds);
  const variety = (all, name) => new Set(all.map((each) => each[name] || undefined)).size;
  deepEqual([variety(crowds, 'kind'), variety(crowds, 'stall'), variety(crowds, 'isJson')], [5, 5, 2]);
  deepEqual([variety(overloads, 'proxy'), variety(overloads, 'isTls')], [3, 2]);
});

const asRoot = { skip: process.getuid?.() !== 0 };
const few = { callers: 2, connections: 2, valueBytes: 100_000, width: 3 };

for (const program of ['quorate', 'etcd'])
  test(`${program} serves a few clients of every crowd, stalled or not`, asRoot, async () => {
    const readers = ['gets', 'transactions', 'watchers', 'replays'].flatMap((kind) =>
      [undefined, 'socket', 'streams', 'slow'].map((stall) => ({ kind, stall })),
    );
    const kinds = [...readers, { kind: 'puts' }, { kind: 'puts', stall: 'sending' }];
    const json = kinds.filter(({ kind, stall }) => kind !== 'transactions' && stall !== 'streams');
    const crowds = [...kinds, ...json.map((each) => ({ ...each, isJson: true }))].map((each) => ({ ...each, ...few }));
    const load = { name: 'few', memoryMiB: 512, members: 1, identities: 16, isTls: true, crowds };
    const result = { load, ...(await measureOverload(load, program)) };
    deepEqual(incidentsOf(result), {});
    for (const [i, { done, errors }] of result.crowds.entries())
      deepEqual([done, errors], [2, 0], JSON.stringify(crowds[i]));
    deepEqual(Object.keys(incidentsOf({ ...result, load: { ...load, memoryMiB: 10 } })), ['over the limit']);
    const unlimited = { ...result, load: { ...load, memoryMiB: 10, isUnlimited: true } };
    deepEqual(incidentsOf(unlimited), {});
    const refused = result.crowds.slice(0, 1).map((each) => ({ ...each, reasons: { REFUSED_STREAM: 1 } }));
    deepEqual(Object.keys(incidentsOf({ ...unlimited, crowds: refused })), ['refused for memory']);
  });
