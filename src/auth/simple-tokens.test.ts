// Proves: a simple token is valid as long as it is used, and ends with its user, with auth, or by itself. No expired
// token is kept for long.
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import { Random } from '../base/random.js';
import { SimpleTokens } from './simple-tokens.js';

const lifetimeMs = 1000;

class Clock {
  nowMs = 0;
}

function tokensWith(clock: Clock): SimpleTokens {
  const random = new Random(1);
  return new SimpleTokens({ lifetimeMs, nowMs: () => clock.nowMs, random: (below) => random.below(below) });
}

function issue(tokens: SimpleTokens, username: string, index: number): string {
  const issued = tokens.issue({ username, authRevision: 3, secret: tokens.secret(), index });
  ok(issued.ok);
  return issued.token;
}

test('a token is 16 random letters and the index before that of its login', () => {
  const tokens = tokensWith(new Clock());
  const token = issue(tokens, 'ada', 30);
  match(token, /^[a-zA-Z]{16}\.29$/);
  notEqual(issue(tokens, 'ada', 30), token);
  deepEqual(tokens.identify(token, 3), { username: 'ada', authRevision: 3 });
  deepEqual(tokens.identify(token, 4), { username: 'ada', authRevision: 4 }, 'a change of users does not end a login');
  equal(tokens.identify(token.slice(1), 3), undefined);
  equal(tokens.identify('', 3), undefined);
});

test('each use renews a token, and without use it expires', () => {
  const clock = new Clock();
  const tokens = tokensWith(clock);
  const token = issue(tokens, 'ada', 1);
  for (let uses = 0; uses < 5; uses++) {
    clock.nowMs += lifetimeMs;
    ok(tokens.identify(token, 3));
  }
  clock.nowMs += lifetimeMs + 1;
  equal(tokens.identify(token, 3), undefined);
  equal(tokens.identify(token, 3), undefined, 'the attempt does not renew it');
});

test('a user who is revoked loses all tokens, and the others keep theirs', () => {
  const tokens = tokensWith(new Clock());
  const [first, second, other] = [issue(tokens, 'ada', 1), issue(tokens, 'ada', 2), issue(tokens, 'bob', 3)];
  tokens.revoke('ada');
  deepEqual(
    [first, second, other].map((token) => tokens.identify(token, 3)?.username),
    [undefined, undefined, 'bob'],
  );
  tokens.revokeAll();
  equal(tokens.identify(other, 3), undefined);
  equal(tokens.size, 0);
});

test('an unknown token names the entry to wait for, if it has the form of a token', () => {
  const tokens = tokensWith(new Clock());
  equal(tokens.loginIndexOf(issue(tokens, 'ada', 7)), 0, 'a known token waits for nothing');
  equal(tokens.loginIndexOf('abcdefghijklmnop.29'), 30);
  for (const other of ['', 'abc', 'abc.', 'abc.x', 'abc.-1', 'a.b.3', 'abc.1e9', `abc.${'9'.repeat(20)}`])
    equal(tokens.loginIndexOf(other), 0, other);
});

test('tick forgets exactly the expired tokens, whatever their order', () => {
  forSeeds(100, (random) => {
    const clock = new Clock();
    const tokens = tokensWith(clock);
    const usedMs = new Map<string, number>();
    for (let step = 0; step < 200; step++) {
      clock.nowMs += random.below(100);
      const known = [...usedMs.keys()];
      const token = random.oneIn(3) || known.length === 0 ? issue(tokens, 'ada', step) : random.pick(known);
      if (tokens.identify(token, 3) !== undefined) usedMs.set(token, clock.nowMs);
      else ok(clock.nowMs - (usedMs.get(token) ?? 0) > lifetimeMs);
      tokens.tick(clock.nowMs);
      const alive = [...usedMs].filter(([, atMs]) => clock.nowMs - atMs <= lifetimeMs);
      // A session that was used again is looked at once per lifetime, so it may be kept for two.
      const kept = [...usedMs].filter(([, atMs]) => clock.nowMs - atMs <= 2 * lifetimeMs);
      ok(alive.length <= tokens.size && tokens.size <= kept.length, `${alive.length} ${tokens.size} ${kept.length}`);
    }
    clock.nowMs += 2 * lifetimeMs + 1;
    tokens.tick(clock.nowMs);
    equal(tokens.size, 0);
  });
});
