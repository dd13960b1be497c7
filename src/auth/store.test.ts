// Proves: the store of users and roles changes and rejects as etcd's does, and comes back from its records as it was.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { type Bytes, noBytes, text, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import { PermissionSchema, Permission_Type as Type } from '../gen/authpb/auth_pb.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { AuthStore, rootName } from './store.js';
import { noTokens } from './tokens.js';

const hash = utf8('$2a$10$not.a.real.hash');
const open = new Uint8Array([0]);

let values = new MemoryValues();
let store = new AuthStore(values, noTokens);
beforeEach(() => {
  values = new MemoryValues();
  store = new AuthStore(values, noTokens);
});

const permission = (key: string, rangeEnd: Bytes | string = '', permType = Type.READWRITE) =>
  create(PermissionSchema, {
    key: utf8(key),
    rangeEnd: typeof rangeEnd === 'string' ? utf8(rangeEnd) : rangeEnd,
    permType,
  });
const mayRead = (user: string, key: string, end = '') =>
  store.checkAccess(user, store.revision, 'read', utf8(key), utf8(end));
const mayWrite = (user: string, key: string, end = '') =>
  store.checkAccess(user, store.revision, 'write', utf8(key), utf8(end));

function enableWithRoot(): void {
  equal(store.addUser(rootName, hash), undefined);
  equal(store.grantRole(rootName, rootName), undefined);
  equal(store.enable(), undefined);
}

test('auth is enabled only where root can log in and manage', () => {
  equal(store.enable(), 'rootUserMissing');
  store.addUser(rootName, hash);
  equal(store.enable(), 'rootRoleMissing');
  equal(store.grantRole(rootName, rootName), undefined, 'the role root needs not be added');
  const { revision } = store;
  equal(store.enable(), undefined);
  equal(store.enable(), undefined);
  equal(store.revision, revision, 'enabling changes no permission');
  store.disable();
  equal(store.revision, revision + 1);
  store.disable();
  equal(store.revision, revision + 1);
});

test('while auth is enabled, nothing takes away who can manage it', () => {
  enableWithRoot();
  store.addRole(rootName);
  equal(store.deleteUser(rootName), 'invalidAuthManagement');
  equal(store.revokeRole(rootName, rootName), 'invalidAuthManagement');
  equal(store.deleteRole(rootName), 'invalidAuthManagement');
  store.disable();
  equal(store.revokeRole(rootName, rootName), undefined);
  equal(store.deleteRole(rootName), undefined);
  equal(store.deleteUser(rootName), undefined);
});

test('a role opens its keys to those who have it, until it is taken away', () => {
  enableWithRoot();
  store.addUser('ada', hash);
  store.addRole('reader');
  store.grantPermission('reader', permission('a', 'c', Type.READ));
  store.grantPermission('reader', permission('c', '', Type.WRITE));
  equal(mayRead('ada', 'a'), 'permissionDenied');
  store.grantRole('ada', 'reader');
  equal(mayRead('ada', 'a'), undefined);
  equal(mayRead('ada', 'a', 'c'), undefined);
  equal(mayRead('ada', 'c'), 'permissionDenied');
  equal(mayWrite('ada', 'a'), 'permissionDenied');
  equal(mayWrite('ada', 'c'), undefined);
  store.grantPermission('reader', permission('d', '', 7 as Type));
  equal(mayRead('ada', 'd'), 'permissionDenied', 'a permission of an unknown type');
  equal(mayWrite('ada', 'd'), 'permissionDenied');
  store.revokePermission('reader', utf8('a'), utf8('c'));
  equal(mayRead('ada', 'a'), 'permissionDenied');
  store.deleteRole('reader');
  equal(mayWrite('ada', 'c'), 'permissionDenied');
  deepEqual(store.user('ada')?.roles, []);
});

test('who asks without a user, by an old token, or as nobody that is known', () => {
  equal(store.checkAccess('', 0, 'read', utf8('a'), noBytes), undefined, 'auth is off');
  enableWithRoot();
  equal(store.checkAccess('', 0, 'read', utf8('a'), noBytes), 'userEmpty');
  equal(store.checkAccess(rootName, store.revision - 1, 'read', utf8('a'), noBytes), 'authOldRevision');
  equal(store.checkAccess('eve', store.revision, 'read', utf8('a'), noBytes), 'permissionDenied');
  equal(store.checkAccess(rootName, store.revision, 'write', open, open), undefined);
  equal(store.checkRoot(''), 'userEmpty');
  equal(store.checkRoot('eve'), 'userNotFound');
  store.addUser('ada', hash);
  equal(store.checkRoot('ada'), 'permissionDenied');
  equal(store.checkRoot(rootName), undefined);
});

test('refusals name what is wrong, and change nothing', () => {
  store.addUser('ada', hash);
  store.addRole('r');
  store.grantRole('ada', 'r');
  const { revision } = store;
  equal(store.addUser('', hash), 'userEmpty');
  equal(store.addUser('ada', hash), 'userExists');
  equal(store.deleteUser('eve'), 'userNotFound');
  equal(store.changePassword('eve', hash), 'userNotFound');
  equal(store.grantRole('eve', 'nothing'), 'userNotFound');
  equal(store.grantRole('ada', 'nothing'), 'roleNotFound');
  equal(store.grantRole('ada', 'r'), undefined, 'she has it already');
  equal(store.revokeRole('ada', 'nothing'), 'roleNotGranted');
  equal(store.addRole(''), 'roleEmpty');
  equal(store.addRole('r'), 'roleExists');
  equal(store.deleteRole('nothing'), 'roleNotFound');
  equal(store.grantPermission('nothing', undefined), 'permissionNotGiven');
  equal(store.grantPermission('nothing', permission('')), 'invalidAuthManagement');
  equal(store.grantPermission('r', permission('b', 'a')), 'invalidAuthManagement');
  equal(store.grantPermission('r', permission('b', 'b')), 'invalidAuthManagement');
  equal(store.grantPermission('nothing', permission('b')), 'roleNotFound');
  equal(store.revokePermission('nothing', utf8('a'), noBytes), 'roleNotFound');
  equal(store.revokePermission('r', utf8('a'), noBytes), 'permissionNotGranted');
  equal(store.revision, revision);
});

test('a permission granted again changes its type', () => {
  store.addRole('r');
  store.grantPermission('r', permission('b', 'c', Type.READ));
  store.grantPermission('r', permission('a', open, Type.READ));
  store.grantPermission('r', permission('b', 'c', Type.WRITE));
  const shown = store.permissionsOf('r')?.map(({ key, rangeEnd, permType }) => [text(key), text(rangeEnd), permType]);
  deepEqual(shown, [
    ['a', '\0', Type.READ],
    ['b', 'c', Type.WRITE],
  ]);
});

test('a user added without a password never gets one', () => {
  store.addUser('cert', undefined);
  equal(store.changePassword('cert', hash), undefined);
  deepEqual(store.user('cert')?.password, noBytes);
});

/** One random change, mostly of things that exist. */
function change(random: Random): void {
  const user = random.pick([rootName, 'ada', 'bob', 'eve']);
  const role = random.pick([rootName, 'r1', 'r2']);
  const key = random.pick(['a', 'b', 'c']);
  const end = random.pick(['', 'b', 'd', '\0']);
  random.pick([
    () => store.addUser(user, random.oneIn(3) ? undefined : hash),
    () => store.deleteUser(user),
    () => store.changePassword(user, random.bytes(8)),
    () => store.grantRole(user, role),
    () => store.revokeRole(user, role),
    () => store.addRole(role),
    () => store.deleteRole(role),
    () => store.grantPermission(role, permission(key, end, random.below(3))),
    () => store.revokePermission(role, utf8(key), utf8(end)),
    () => store.enable(),
    () => random.oneIn(5) && store.disable(),
  ])();
}

test('after any changes its records hold all of it, and root can still manage', () => {
  forSeeds(200, (random) => {
    values = new MemoryValues();
    store = new AuthStore(values, noTokens);
    for (let i = 0; i < 60; i++) {
      const before = [store.revision, ...store.users, ...store.roles].join();
      change(random);
      ok(
        store.revision > Number(before.split(',')[0]) ||
          before === [store.revision, ...store.users, ...store.roles].join(),
      );
      ok(!store.isEnabled || store.user(rootName)?.roles.includes(rootName));
    }
    const again = new AuthStore(values, noTokens);
    const shown = ({ isEnabled, revision, users, roles }: AuthStore) => ({ isEnabled, revision, users, roles });
    deepEqual(shown(again), shown(store));
    for (const name of store.users) deepEqual(again.user(name), store.user(name));
    for (const name of store.roles) deepEqual(again.permissionsOf(name), store.permissionsOf(name));
  });
});

test('the logins of a user that a snapshot has skipped have ended, also once the name is added again', () => {
  const lagging = new AuthStore(values, noTokens);
  store.addUser('eve', hash);
  const issued = store.revision;
  store.deleteUser('eve');
  lagging.restore();
  deepEqual([lagging.isLoginValid('eve', issued), lagging.isCallValid('eve', issued)], [false, false]);
  lagging.addUser('eve', utf8('$2a$10$another.hash'));
  deepEqual([lagging.isLoginValid('eve', issued), lagging.isCallValid('eve', issued)], [false, false]);
  deepEqual(
    [lagging.isLoginValid('eve', lagging.revision), lagging.isCallValid('eve', lagging.revision)],
    [true, true],
  );
});
