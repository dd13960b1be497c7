// Proves: a program whose native binary is missing names the package at its start.
import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Member } from '../../harness/member.js';
import { startWithout } from './without-binary.js';

test('without bcrypt, a member does not start', { timeout: 60_000 }, async (t) => {
  const { process: child } = startWithout(t, await Member.create(t), 'bcrypt');
  equal(await child.exited, 1);
  match(child.stderr, /the package \S*bcrypt, which .* cannot load its binary .* Install Quorate again/);
  ok(!/\n +at /.test(child.stderr), 'there is no stack trace');
});
