// Proves: a remembered check gives the result of checking every key, costs the same for each key however many there are,
// and survives any change of the lease between two turns.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, text, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { Budget, finish } from '../base/tasks/work.js';
import { AttachedKeys } from './attached-keys.js';
import { KeyChecks } from './key-checks.js';

/** Rejects keys that begin with `letter`, and counts the keys that it sees. */
function rejecting(letter: string, { name = letter, revision = 1 } = {}) {
  const check = {
    name,
    revision,
    calls: 0,
    checkKey(key: Bytes) {
      check.calls++;
      return text(key).startsWith(letter) ? 'denied' : undefined;
    },
  };
  return check;
}

function leaseWith(count: number) {
  const keys = new AttachedKeys();
  for (let i = 0; i < count; i++) keys.attach(0, utf8(`a${i}`));
  return { keys, checks: new KeyChecks(keys) };
}

test('the result is that of checking every key', () => {
  forSeeds(20, (random) => {
    const { keys, checks } = leaseWith(0);
    let revision = 1;
    for (let i = 0; i < 500; i++) {
      const lease = random.below(2);
      const key = utf8(random.oneIn(10) ? random.pick(['x', 'y']) : `a${random.below(200)}`);
      if (random.oneIn(key.length === 1 ? 2 : 6)) keys.detach(key);
      else keys.attach(lease, key);
      if (random.oneIn(100)) revision++;
      if (random.oneIn(400)) keys.clear();
      // The two users swap their permissions with each revision.
      const user = random.below(2);
      const check = rejecting((user + revision) % 2 === 0 ? 'x' : 'y', { name: `user${user}`, revision });
      const isRejected = keys.keysOf(lease).some((each) => check.checkKey(each) !== undefined);
      equal(finish(checks.run(lease, check, new Budget())), isRejected ? 'denied' : undefined);
    }
  });
});

test('attaching keys one by one takes a constant number of checks for each', () => {
  const { keys, checks } = leaseWith(0);
  const [allowed, rejected] = [rejecting('x'), rejecting('a0')];
  const count = 5000;
  for (let i = 0; i < count; i++) {
    keys.attach(0, utf8(`a${i}`));
    equal(finish(checks.run(0, allowed, new Budget())), undefined);
    equal(finish(checks.run(0, rejected, new Budget())), 'denied');
  }
  ok(allowed.calls < 3 * count && rejected.calls < 3 * count, `${allowed.calls} and ${rejected.calls} checks`);
});

test('a check that refuses every key is not answered from memory', () => {
  const { checks } = leaseWith(100);
  equal(finish(checks.run(0, rejecting('x'), new Budget())), undefined);
  equal(finish(checks.run(0, rejecting('', { name: 'x' }), new Budget())), 'denied');
});

test('keys may come and go while a check pauses', () => {
  for (const isRestored of [false, true]) {
    const { keys, checks } = leaseWith(3000);
    keys.attach(0, utf8('x'));
    for (let i = 0; i < 2000; i++) keys.attach(0, utf8(`b${i}`));
    const budget = new Budget(100);
    budget.renew();
    const work = checks.run(0, rejecting('x'), budget);
    equal(work.next().done, false);
    for (let i = 0; i < 3000; i += 2) keys.attach(1, utf8(`a${i}`));
    if (isRestored) {
      keys.clear();
      keys.attach(0, utf8('x'));
    }
    equal(finish(work), 'denied');
  }
});
