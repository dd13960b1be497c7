// Proves: while a permission is replaced, its keys are covered at every step, and no other key is.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../../base/bytes.js';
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
