// Proves: the permission of a call that goes on is checked once per change of users, roles or permissions, for the
// caller as it is then.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ErrorName } from '../wire/errors.js';
import { CallPermission } from './call-permission.js';
import { Caller } from './caller.js';
import { allowAllGuard, type Guard } from './guard.js';

test('a call loses its permission with the change that takes it, and may get it back', () => {
  const now = { isOpen: false, revision: 1, loginEnded: false };
  const guard: Guard = {
    ...allowAllGuard,
    get allowsAll() {
      return now.isOpen;
    },
    get revision() {
      return now.revision;
    },
    refresh: ({ address, username }) =>
      now.loginEnded ? 'invalidAuthToken' : new Caller(address, username, now.revision),
  };
  const checked: string[] = [];
  let error: ErrorName | undefined;
  const permission = new CallPermission(guard, new Caller('x', 'ada', 1), ({ username, authRevision }) => {
    checked.push(`${username}@${authRevision}`);
    return error;
  });
  equal(permission.error, undefined);
  equal(permission.error, undefined);
  error = 'permissionDenied';
  equal(permission.error, undefined, 'nothing has changed');
  now.revision = 2;
  equal(permission.error, 'permissionDenied');
  equal(permission.error, 'permissionDenied');
  now.isOpen = true;
  equal(permission.error, undefined, 'auth was disabled');
  now.isOpen = false;
  error = undefined;
  now.revision = 3;
  equal(permission.error, undefined);
  now.loginEnded = true;
  now.revision = 4;
  equal(permission.error, 'invalidAuthToken');
  deepEqual(checked, ['ada@1', 'ada@2', 'ada@3']);
});
