// Proves: while a permission is replaced, its keys are covered at every step, and no other key is.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { changesFor, type Grant, isSameRange } from './user-changes.js';

const grantOf = (key: string, end: string, permType: Grant['permType']): Grant => ({
  key: utf8(key),
  rangeEnd: utf8(end),
  permType,
});
const probes = ['ap', 'app', 'app\0', 'app/1', 'apq', 'z'];
const covered = (grants: readonly Grant[]) =>
  probes.filter((probe) =>
    grants.some(({ key, rangeEnd }) => {
      const [from, end] = [text(key), text(rangeEnd)];
      return end === '' ? probe === from : probe >= from && (end === '\0' || probe < end);
    }),
  );

for (const end of ['', 'apq', '\0'])
  test(`the second permission at a key, with the end ${JSON.stringify(end)}`, () => {
    const [first, before, after] = [grantOf('app', 'app/', 1), grantOf('app', end, 0), grantOf('app', end, 2)];
    const observed = {
      isEnabled: true,
      users: new Map(),
      roles: new Map([
        ['root', []],
        ['r', [first, before]],
      ]),
    };
    let held = [before];
    for (const change of changesFor({ roles: [{ name: 'r', grants: [first, after] }], users: [] }, observed)) {
      if (change.kind === 'grant') held.push(change.grant);
      else if (change.kind === 'revoke') held = held.filter((each) => !isSameRange(each, change.grant));
      deepEqual(covered(held), covered([after]));
    }
    equal(held.map(({ permType }) => permType).join(), '2');
  });

/** The keys of the roles `a` and `b`, and the roles of one user, each as a letter. */
type Setup = readonly [a: string, b: string, held: string];

/** Returns the keys that the user may read, at first and after each change. */
function accessDuring(before: Setup, after: Setup): string[] {
  const rolesOf = (setup: Setup) =>
    ['a', 'b'].map((name, i) => ({ name, grants: [...(setup[i] ?? '')].map((key) => grantOf(key, '', 0)) }));
  const roles = new Map(rolesOf(before).map(({ name, grants }) => [name, grants]));
  const users = new Map([['u', { roles: [...before[2]], password: 'matches' as const }]]);
  const desired = { roles: rolesOf(after), users: [{ name: 'u', roles: [...after[2]], password: 'p' }] };
  const held = new Set(before[2]);
  const access = () => [...held].flatMap((role) => roles.get(role)?.map(({ key }) => text(key))).join('');
  const seen = [access()];
  for (const change of changesFor(desired, { isEnabled: true, roles, users })) {
    if (change.kind === 'grantRole') held.add(change.role);
    else if (change.kind === 'revokeRole') held.delete(change.role);
    else if ('grant' in change) {
      const others = roles.get(change.role)?.filter((each) => !isSameRange(each, change.grant)) ?? [];
      roles.set(change.role, change.kind === 'grant' ? [...others, change.grant] : others);
    }
    seen.push(access());
  }
  return seen;
}

test('no step gives a user a key that it has neither before nor after', () => {
  const keys = ['', 'x', 'y', 'xy'];
  const setups = keys.flatMap((a) => keys.flatMap((b) => ['', 'a', 'b', 'ab'].map((held): Setup => [a, b, held])));
  for (const before of setups)
    for (const after of setups) {
      const seen = accessDuring(before, after);
      deepEqual(new Set(seen.join('')), new Set(`${seen[0]}${seen.at(-1)}`), `from ${before} to ${after}`);
    }
});

test('a user keeps a key while roles are split, merged or renamed', () => {
  const setups: Setup[] = [
    ['xy', '', 'a'],
    ['x', 'y', 'ab'],
    ['y', 'x', 'ab'],
    ['', 'xy', 'b'],
  ];
  for (const before of setups)
    for (const after of setups)
      for (const keys of accessDuring(before, after)) equal(new Set(keys).size, 2, `from ${before} to ${after}`);
});
