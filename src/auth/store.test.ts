// Proves: the book of users and roles changes and refuses as etcd's does, and comes back from its records as it was.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { type Bytes, noBytes, text, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import { PermissionSchema, Permission_Type as Type } from '../gen/authpb/auth_pb.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { AuthBook, root } from './store.js';
import { noTokens } from './tokens.js';

const hash = utf8('$2a$10$not.a.real.hash');
const open = new Uint8Array([0]);

let values = new MemoryValues();
let book = new AuthBook(values, noTokens);
beforeEach(() => {
  values = new MemoryValues();
  book = new AuthBook(values, noTokens);
});

const permission = (key: string, rangeEnd: Bytes | string = '', permType = Type.READWRITE) =>
  create(PermissionSchema, {
    key: utf8(key),
    rangeEnd: typeof rangeEnd === 'string' ? utf8(rangeEnd) : rangeEnd,
    permType,
  });
const mayRead = (user: string, key: string, end = '') =>
  book.permits(user, book.revision, 'read', utf8(key), utf8(end));
const mayWrite = (user: string, key: string, end = '') =>
  book.permits(user, book.revision, 'write', utf8(key), utf8(end));

function enableWithRoot(): void {
  equal(book.addUser(root, hash), undefined);
  equal(book.grantRole(root, root), undefined);
  equal(book.enable(), undefined);
}

test('auth is enabled only where root can log in and manage', () => {
  equal(book.enable(), 'rootUserMissing');
  book.addUser(root, hash);
  equal(book.enable(), 'rootRoleMissing');
  equal(book.grantRole(root, root), undefined, 'the role root needs not be added');
  const { revision } = book;
  equal(book.enable(), undefined);
  equal(book.enable(), undefined);
  equal(book.revision, revision, 'enabling changes no permission');
  book.disable();
  equal(book.revision, revision + 1);
  book.disable();
  equal(book.revision, revision + 1);
});

test('while auth is enabled, nothing takes away who can manage it', () => {
  enableWithRoot();
  book.addRole(root);
  equal(book.deleteUser(root), 'invalidAuthManagement');
  equal(book.revokeRole(root, root), 'invalidAuthManagement');
  equal(book.deleteRole(root), 'invalidAuthManagement');
  book.disable();
  equal(book.revokeRole(root, root), undefined);
  equal(book.deleteRole(root), undefined);
  equal(book.deleteUser(root), undefined);
});

test('a role opens its keys to those who have it, until it is taken away', () => {
  enableWithRoot();
  book.addUser('ada', hash);
  book.addRole('reader');
  book.grantPermission('reader', permission('a', 'c', Type.READ));
  book.grantPermission('reader', permission('c', '', Type.WRITE));
  equal(mayRead('ada', 'a'), 'permissionDenied');
  book.grantRole('ada', 'reader');
  equal(mayRead('ada', 'a'), undefined);
  equal(mayRead('ada', 'a', 'c'), undefined);
  equal(mayRead('ada', 'c'), 'permissionDenied');
  equal(mayWrite('ada', 'a'), 'permissionDenied');
  equal(mayWrite('ada', 'c'), undefined);
  book.grantPermission('reader', permission('d', '', 7 as Type));
  equal(mayRead('ada', 'd'), 'permissionDenied', 'a permission of an unknown type');
  equal(mayWrite('ada', 'd'), 'permissionDenied');
  book.revokePermission('reader', utf8('a'), utf8('c'));
  equal(mayRead('ada', 'a'), 'permissionDenied');
  book.deleteRole('reader');
  equal(mayWrite('ada', 'c'), 'permissionDenied');
  deepEqual(book.user('ada')?.roles, []);
});

test('who asks without a user, by an old token, or as nobody that is known', () => {
  equal(book.permits('', 0, 'read', utf8('a'), noBytes), undefined, 'auth is off');
  enableWithRoot();
  equal(book.permits('', 0, 'read', utf8('a'), noBytes), 'userEmpty');
  equal(book.permits(root, book.revision - 1, 'read', utf8('a'), noBytes), 'authOldRevision');
  equal(book.permits('eve', book.revision, 'read', utf8('a'), noBytes), 'permissionDenied');
  equal(book.permits(root, book.revision, 'write', open, open), undefined);
  equal(book.permitsRoot(''), 'userEmpty');
  equal(book.permitsRoot('eve'), 'userNotFound');
  book.addUser('ada', hash);
  equal(book.permitsRoot('ada'), 'permissionDenied');
  equal(book.permitsRoot(root), undefined);
});

test('refusals name what is wrong, and change nothing', () => {
  book.addUser('ada', hash);
  book.addRole('r');
  book.grantRole('ada', 'r');
  const { revision } = book;
  equal(book.addUser('', hash), 'userEmpty');
  equal(book.addUser('ada', hash), 'userExists');
  equal(book.deleteUser('eve'), 'userNotFound');
  equal(book.changePassword('eve', hash), 'userNotFound');
  equal(book.grantRole('eve', 'nothing'), 'userNotFound');
  equal(book.grantRole('ada', 'nothing'), 'roleNotFound');
  equal(book.grantRole('ada', 'r'), undefined, 'she has it already');
  equal(book.revokeRole('ada', 'nothing'), 'roleNotGranted');
  equal(book.addRole(''), 'roleEmpty');
  equal(book.addRole('r'), 'roleExists');
  equal(book.deleteRole('nothing'), 'roleNotFound');
  equal(book.grantPermission('nothing', undefined), 'permissionNotGiven');
  equal(book.grantPermission('nothing', permission('')), 'invalidAuthManagement');
  equal(book.grantPermission('r', permission('b', 'a')), 'invalidAuthManagement');
  equal(book.grantPermission('r', permission('b', 'b')), 'invalidAuthManagement');
  equal(book.grantPermission('nothing', permission('b')), 'roleNotFound');
  equal(book.revokePermission('nothing', utf8('a'), noBytes), 'roleNotFound');
  equal(book.revokePermission('r', utf8('a'), noBytes), 'permissionNotGranted');
  equal(book.revision, revision);
});

test('a permission granted again changes its type', () => {
  book.addRole('r');
  book.grantPermission('r', permission('b', 'c', Type.READ));
  book.grantPermission('r', permission('a', open, Type.READ));
  book.grantPermission('r', permission('b', 'c', Type.WRITE));
  const shown = book.permissionsOf('r')?.map(({ key, rangeEnd, permType }) => [text(key), text(rangeEnd), permType]);
  deepEqual(shown, [
    ['a', '\0', Type.READ],
    ['b', 'c', Type.WRITE],
  ]);
});

test('a user added without a password never gets one', () => {
  book.addUser('cert', undefined);
  equal(book.changePassword('cert', hash), undefined);
  deepEqual(book.user('cert')?.password, noBytes);
});

/** One random change, mostly of things that exist. */
function change(random: Random): void {
  const user = random.pick([root, 'ada', 'bob', 'eve']);
  const role = random.pick([root, 'r1', 'r2']);
  const key = random.pick(['a', 'b', 'c']);
  const end = random.pick(['', 'b', 'd', '\0']);
  random.pick([
    () => book.addUser(user, random.oneIn(3) ? undefined : hash),
    () => book.deleteUser(user),
    () => book.changePassword(user, random.bytes(8)),
    () => book.grantRole(user, role),
    () => book.revokeRole(user, role),
    () => book.addRole(role),
    () => book.deleteRole(role),
    () => book.grantPermission(role, permission(key, end, random.below(3))),
    () => book.revokePermission(role, utf8(key), utf8(end)),
    () => book.enable(),
    () => random.oneIn(5) && book.disable(),
  ])();
}

test('after any changes its records hold all of it, and root can still manage', () => {
  forSeeds(200, (random) => {
    values = new MemoryValues();
    book = new AuthBook(values, noTokens);
    for (let i = 0; i < 60; i++) {
      const before = [book.revision, ...book.users, ...book.roles].join();
      change(random);
      ok(
        book.revision > Number(before.split(',')[0]) || before === [book.revision, ...book.users, ...book.roles].join(),
      );
      ok(!book.isEnabled || book.user(root)?.roles.includes(root));
    }
    const again = new AuthBook(values, noTokens);
    const shown = ({ isEnabled, revision, users, roles }: AuthBook) => ({ isEnabled, revision, users, roles });
    deepEqual(shown(again), shown(book));
    for (const name of book.users) deepEqual(again.user(name), book.user(name));
    for (const name of book.roles) deepEqual(again.permissionsOf(name), book.permissionsOf(name));
  });
});
