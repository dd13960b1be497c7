// Proves: files are rebuilt only after damage is proven, and no verdict outlasts the evidence against it.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Damage } from '../../member/ports/damage.js';
import { parseHistoryMark } from '../damage/history.js';
import {
  firstTransition,
  type LifecycleEvent,
  type LifecycleInputs,
  type RecordedState,
  transition,
} from './lifecycle.js';

const damage: Damage = { cause: 'values', path: 'file', error: 'wrong bytes' };
const readError: Damage = { ...damage, error: 'EIO', isReadError: true };
const conflict = { error: 'another entry', mark: parseHistoryMark({}) };

function started(recorded: Partial<RecordedState> = {}, overrides: Partial<LifecycleInputs> = {}) {
  const facts = { nowMs: 0, electionMs: 1000, isEnabled: true, knowsPeers: true, ...overrides };
  let [now] = firstTransition({ damage: undefined, conflict: undefined, isForced: false, ...recorded }, facts);
  const after = (event: LifecycleEvent, ms = 0) => {
    facts.nowMs += ms;
    [now] = transition(now, event, facts);
    return now.state;
  };
  /** One examination a second, with these results. */
  const finds = (...results: (Damage | undefined)[]) => {
    for (const found of results) {
      after({ kind: 'examined', damage: found });
      after({ kind: 'tick' }, 1000);
    }
    return now.state;
  };
  return { after, finds };
}

test('three reads in a row prove wrong bytes, and read errors take longer', () => {
  equal(started({ damage }).finds(damage, damage), 'halted');
  equal(started({ damage }).finds(damage, damage, undefined), 'starting');
  equal(started({ damage }).finds(damage, damage, damage), 'rebuilding');
  equal(started({ damage }).finds(damage, damage, { ...damage, cause: 'log' }), 'halted');
  equal(started({ damage }).finds(readError, readError, readError), 'halted');
  equal(started({ damage }).finds(readError, readError, readError, readError), 'rebuilding');
});

test('servers that keep reading the same wrong bytes prove them, but failed reads never do', () => {
  for (const [reported, state] of [
    [damage, 'rebuilding'],
    [readError, 'halted'],
  ] as const) {
    const { after, finds } = started();
    const states = [1, 2, 3].map(() => after({ kind: 'damaged', damage: reported }) && finds(undefined));
    equal(states.join(), `starting,starting,${state}`);
  }
});

test('a member that finds no help looks at its files again, and serves on them if it can', () => {
  const { after, finds } = started({ damage });
  finds(damage, damage, damage);
  equal(after({ kind: 'repairBlocked' }), 'rebuilding');
  equal(after({ kind: 'repairBlocked' }, 5000), 'halted');
  equal(finds(damage), 'starting');
  equal(after({ kind: 'published' }), 'serving');
  equal(after({ kind: 'tick' }, 60_000), 'serving');
  equal(after({ kind: 'safeToHalt' }), 'halted');
});

test('a member whose hash differed is compared again before it serves', () => {
  const { after } = started({ damage: { ...damage, cause: 'hash' } });
  equal(after({ kind: 'published' }), 'starting');
  equal(after({ kind: 'hashMatched' }), 'serving');
});

test('without repairs, damage ends a member, and a conflict still halts it', () => {
  equal(started({}, { isEnabled: false }).after({ kind: 'damaged', damage }), 'stopping');
  equal(started({}, { knowsPeers: false }).after({ kind: 'damaged', damage: readError }), 'halted');
  equal(started({}, { isEnabled: false }).after({ kind: 'conflict', conflict }), 'diverged');
});

test('a conflict outlasts a restart, until a leader or a person ends it', () => {
  equal(started({ conflict }).after({ kind: 'tick' }, 1e9), 'diverged');
  equal(started({ conflict }).after({ kind: 'historyConfirmed' }), 'starting');
  equal(started({ conflict, isForced: true }).finds(), 'starting');
});

test('data is set aside only if the flags allow it, and only before the process has served', () => {
  const removed = { kind: 'end', reason: { kind: 'removed' } } as const;
  const ofAnother = { kind: 'foreignLog', cause: 'another log' } as const;
  equal(started().after(removed), 'stopping');
  equal(started().after(ofAnother), 'stopping');
  equal(started({}, { replaces: 'lost' }).after(removed), 'stopping');
  equal(started({}, { replaces: 'lost' }).after(ofAnother), 'replacing');
  equal(started({}, { replaces: 'lostOrRemoved' }).after(removed), 'replacing');
  equal(started({}, { replaces: 'lostOrRemoved', hasServed: true }).after(removed), 'stopping');
  equal(started({ damage }, { replaces: 'lostOrRemoved' }).after(removed), 'stopping');
  equal(started({ conflict }, { replaces: 'lostOrRemoved' }).after(removed), 'stopping');
});

test('a member that may replace itself asks for its promotion, unless it is a replica', () => {
  for (const readReplica of [false, true]) {
    const facts = {
      nowMs: 0,
      electionMs: 1000,
      isEnabled: true,
      knowsPeers: true,
      replaces: 'lost',
      readReplica,
    } as const;
    const [, ...effects] = transition({ state: 'starting' }, { kind: 'published' }, facts);
    equal(effects.map((effect) => effect.do).join(), readReplica ? 'serve' : 'serve,promote');
  }
});

test('a member that is being replaced starts again, unless it is asked to stop', () => {
  const removed = { kind: 'end', reason: { kind: 'removed' } } as const;
  for (const [last, state] of [
    [{ kind: 'quarantined' }, 'starting'],
    [{ kind: 'end', reason: { kind: 'requested' } }, 'stopping'],
  ] as const) {
    const { after } = started({}, { replaces: 'lostOrRemoved' });
    for (const event of [removed, removed, { kind: 'conflict', conflict }] as const) equal(after(event), 'replacing');
    equal(after(last), state);
  }
});
