// Proves: a snapshot install, which empties the v2 store for a while, neither opens root's methods nor locks root out.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { allowAllGuard } from '../auth/guard.js';
import { utf8 } from '../base/bytes.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { V2RootAccess } from './root-access.js';
import { V2Store, type Write } from './store.js';
import { enabledPath, usersPath } from './users.js';

const call = { peer: '127.0.0.1:1', ended: false };
const callerWith = (token?: string) => ({ peer: call.peer, metadata: () => token, cachedCaller: undefined });
const root = callerWith(`Basic ${btoa('root:secret')}`);

function withUsers(lacksStore = () => false) {
  const v2 = new V2Store(new MemoryValues());
  v2.open();
  const set = (path: string, value: string) =>
    v2.set({ path, value: utf8(value), isDirectory: false, isRefresh: false, nowMs: 1, expiresMs: 0 } as Write);
  set(`${usersPath}/root`, '{"user":"root","password":"hash","roles":null}');
  set(enabledPath, 'true');
  const waiting: (() => void)[] = [];
  let isInstalling = false;
  const access = new V2RootAccess({
    v2,
    guard: allowAllGuard,
    lacksStore,
    passwords: { check: (_call, password, _hash, done) => done(password === 'secret') },
    afterInstall: (callback) => void (isInstalling ? waiting.push(callback) : callback()),
  });
  const startInstall = () => {
    isInstalling = true;
    access.restoreStarted();
    v2.clear();
  };
  return { v2, access, startInstall, waiting };
}

test('during an install, callers are checked against the users from before it', () => {
  const { access, startInstall } = withUsers();
  access.verify(call, root, (error) => equal(error, undefined));
  startInstall();
  deepEqual([access.check(callerWith()), access.check(root)], ['permissionDenied', undefined]);
  access.restoreEnded();
  equal(access.isRequired, false);
});

test('a call whose password is checked during an install goes on after it', () => {
  const { access, startInstall, waiting } = withUsers();
  const results: unknown[] = [];
  startInstall();
  access.verify(call, root, (error) => results.push(error));
  deepEqual(results, []);
  for (const callback of waiting) callback();
  deepEqual(results, [undefined]);
});

test('a member that lacks the store rejects everyone, also during an install, until no member has the store', () => {
  let lacksStore = true;
  const { v2, access, startInstall } = withUsers(() => lacksStore);
  v2.clear();
  deepEqual([access.check(callerWith()), access.check(root)], ['v2StoreLost', 'v2StoreLost']);
  startInstall();
  lacksStore = false;
  equal(access.check(callerWith()), 'v2StoreLost');
  access.restoreEnded();
  equal(access.check(callerWith()), undefined);
});
