// Proves: the matrix fails each bad outcome that etcd does not share, and lost data or a wrong probe in any case.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { cells, commonCells } from './faults.js';
import { everyone, failover, requests } from './recording.js';
import { linesOf } from './report.js';
import { problemsOf } from './verdict.js';

const event = (kind, member, atMs, error) => ({ kind, member, atMs, tookMs: 1, ...(error && { error }) });

/** A fault from 2 to 14 s that nobody notices, except as the arguments say. */
function recording({ without = () => false, plus = [], isBroken = false, leaderChanges = 0 } = {}) {
  const events = everyone.flatMap((member) => [
    ...[...requests, 'readyz', 'livez'].flatMap((kind) =>
      Array.from({ length: 32 }, (_, i) => event(kind, member, i * 500)),
    ),
    ...Array.from({ length: 32 }, (_, i) => event(`watch${member}`, failover, i * 500)),
    event('lock', member, 6000),
    event(`lock${member}`, failover, 6000),
    event('audit', member, 17_000),
  ]);
  events.push(event('expiry', 1, 9000));
  const times = { beganMs: 2000, holdersDiedMs: 3000, endedMs: 14_000, stoppedMs: 16_000 };
  const doctor = { doctorDuring: { isBroken }, doctorAfter: { isBroken: false } };
  return { ...times, ...doctor, leaderChanges, events: [...events.filter((each) => !without(each)), ...plus] };
}

const during =
  (...kinds) =>
  ({ kind, member, atMs }) =>
    kinds.includes(kind) && member === 1 && atMs > 2000 && atMs < 14_000;
const cell = { role: 'follower', fault: { isPlanned: true } };

for (const [problem, change, isExcusable] of [
  ['no write', { without: during('write', 'readyz'), isBroken: true }, true],
  ['leases lost', { plus: [event('leaseLost', 2, 9000)] }, true],
  ['victim: exits', { plus: [event('exit', 0, 9000, '1')] }, true],
  ['lock late', { without: during('lock'), plus: [event('lock', 1, 15_000)] }, true],
  ['/livez fails', { without: during('livez') }, true],
  ['expiry late', { without: during('expiry'), plus: [event('expiry', 1, 12_500)] }, true],
  ['more leader changes', { leaderChanges: 1 }, true],
  ['failover: more requests failed', { plus: Array(31).fill(event('read', failover, 9000, 'timeout')) }, true],
  ['failover: more watches silent', { without: ({ kind, atMs }) => kind === 'watch2' && atMs > 9000 }, true],
  ['failover: lock not passed on', { without: ({ kind }) => kind === 'lock2' }, true],
  ['/readyz wrong', { without: during('readyz'), plus: [event('readyz', 1, 13_000, 'status 503')] }, false],
  ['requests failed', { plus: [event('write', 1, 7000, 'timeout')] }, false],
  ['m1: lost', { plus: [event('violation', 0, 17_000, 'lost')] }, false],
  ['a lock had two holders', { plus: [event('lock', 1, 2500)] }, false],
  ['the data could not be audited', { without: ({ kind }) => kind === 'audit' }, false],
  ['doctor raised a false alarm', { isBroken: true }, false],
]) {
  test(problem, () => {
    const quorate = recording(change);
    deepEqual(problemsOf(cell, { etcd: recording(), quorate }), [`quorate: ${problem}`]);
    deepEqual(problemsOf(cell, { etcd: quorate, quorate }), isExcusable ? [] : [`quorate: ${problem}`]);
  });
}

test('a member that stays down unnoticed fails, although etcd does the same', () => {
  const quorate = recording({ without: ({ kind, member, atMs }) => kind === 'renewal' && member === 0 && atMs > 2000 });
  deepEqual(
    problemsOf(cell, { etcd: quorate, quorate }).map((text) => text.slice('quorate: '.length)),
    ['victim: /readyz wrong', 'no recovery', 'doctor missed the fault', 'doctor was wrong after the fault'],
  );
});

test('a benchmark may have worse service than etcd, but no lasting harm', () => {
  const benchmark = cells.find(({ name }) => name === 'starved.follower');
  const problemsWith = (change) => problemsOf(benchmark, { etcd: recording(), quorate: recording(change) });
  deepEqual(problemsWith({ without: during('watch'), plus: [event('leaseLost', 0, 9000)], leaderChanges: 1 }), []);
  deepEqual(problemsWith({ plus: [event('violation', 0, 17_000, 'lost')] }), ['quorate: m1: lost']);
  deepEqual(problemsWith({ plus: [event('lock', 1, 2500)] }), ['quorate: a lock had two holders']);
  deepEqual(problemsWith({ plus: [event('exit', 0, 9000, '1')] }), ['quorate: exits']);
  deepEqual(problemsWith({ without: ({ kind, atMs }) => kind === 'write' && atMs > 2000 }), [
    'quorate: no recovery',
    'quorate: doctor was wrong after the fault',
  ]);
});

test('each common cell exists', () => {
  for (const name of commonCells)
    ok(
      cells.some((each) => each.name === name),
      name,
    );
});

test("the report has each cluster's times, lost leases and failed requests", () => {
  const plus = [event('leaseLost', 0, 9000), event('read', failover, 9000, 'timeout')];
  const recordings = { etcd: recording(), quorate: recording({ plus }) };
  const times = 'write 0.5 read 0.5 watch 0.5 renewal 0.5 lock 3.0 expiry 6.0 recovery 0.5';
  deepEqual(
    linesOf({ role: 'follower', fault: {} }, recordings).map((line) => line.replace(/ +/g, ' ')),
    [
      `etcd ${times} failed 0, leases lost 0+0, leaders 0, failover 0+0; ok`,
      `quorate ${times} failed 0, leases lost 0+1, leaders 0, failover 1+0; ok`,
    ],
  );
});
