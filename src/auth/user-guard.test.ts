// Proves: the guard finds out who calls as etcd does: by token, and otherwise by certificate, but never by the
// certificate of a gateway. A call that goes on keeps its user until that user's login ends.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { noBytes, utf8 } from '../base/bytes.js';
import { PermissionSchema } from '../gen/authpb/auth_pb.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Caller, type Credentials, thisMember } from './caller.js';
import { SimpleTokens } from './simple-tokens.js';
import { AuthStore, rootName } from './store.js';
import { noTokens } from './tokens.js';
import { UserGuard } from './user-guard.js';

const hash = utf8('a hash');
const fromStart = { lifetimeMs: 1000, nowMs: () => 0, random: () => 0 };

let tokens = new SimpleTokens(fromStart);
let values = new MemoryValues();
let store = new AuthStore(values, tokens);
let guard = new UserGuard({ store, tokens, usersByCertificate: true });
beforeEach(() => {
  tokens = new SimpleTokens(fromStart);
  values = new MemoryValues();
  store = new AuthStore(values, tokens);
  guard = new UserGuard({ store, tokens, usersByCertificate: true });
  for (const user of [rootName, 'ada']) store.addUser(user, hash);
  store.grantRole(rootName, rootName);
  store.addRole('reader');
  store.grantPermission('reader', create(PermissionSchema, { key: utf8('a') }));
  store.grantRole('ada', 'reader');
  store.enable();
});

function credentials(metadata: Readonly<Record<string, string>>, commonName?: string): Credentials {
  return { peer: '127.0.0.1:1', commonName, metadata: (name) => metadata[name], cachedCaller: undefined };
}

function login(username: string): string {
  const issued = tokens.issue({ username, authRevision: store.revision, secret: 'secret', index: 5 });
  ok(issued.ok);
  return issued.token;
}

function whoIs(metadata: Readonly<Record<string, string>>, commonName?: string): string {
  const caller = guard.identify(credentials(metadata, commonName));
  return typeof caller === 'string' ? caller : `${caller.username}@${caller.authRevision - store.revision}`;
}
const nobody = () => `@${-store.revision}`;

test('a token in either of two headers names the user, with or without the word Bearer', () => {
  const ada = login('ada');
  equal(whoIs({ token: ada }), 'ada@0');
  equal(whoIs({ authorization: ada }), 'ada@0');
  equal(whoIs({ token: `Bearer ${ada}` }), 'ada@0');
  equal(whoIs({ authorization: `Bearer ${ada}` }), 'ada@0');
  equal(whoIs({ token: 'wrong', authorization: ada }), 'invalidAuthToken', 'gRPC clients send `token`, so it counts');
  for (const wrong of ['', 'Bearer ', `bearer ${ada}`, `Basic ${ada}`, `${ada} `])
    equal(whoIs({ authorization: wrong }), 'invalidAuthToken', wrong);
  equal(whoIs({}), nobody());
});

test('without a token, a certificate names the user, except that of a gateway', () => {
  equal(whoIs({}, 'ada'), 'ada@0');
  equal(whoIs({ token: login(rootName) }, 'ada'), 'root@0');
  equal(whoIs({ token: 'wrong' }, 'ada'), 'invalidAuthToken');
  equal(whoIs({ 'grpcgateway-accept': '*/*' }, 'ada'), nobody());
  equal(whoIs({ 'grpcgateway-accept': '' }, 'ada'), nobody());
  equal(whoIs({ 'grpcgateway-accept': '*/*', authorization: login(rootName) }, 'ada'), 'root@0');
  guard = new UserGuard({ store, tokens, usersByCertificate: false });
  equal(whoIs({}, 'ada'), nobody());
});

test('while auth is disabled, everybody may do everything and no token is read', () => {
  const ada = login('ada');
  store.disable();
  equal(guard.allowsAll, true);
  equal(whoIs({ token: 'wrong' }), nobody());
  equal(whoIs({ token: 'wrong' }, 'ada'), 'ada@0');
  equal(guard.loginIndex(credentials({ token: 'abc.77' })), 0);
  const caller = new Caller('x');
  for (const error of [
    guard.checkUser(caller),
    guard.checkRoot(caller),
    guard.checkRead(caller, utf8('a'), noBytes),
    guard.checkWrite(caller, utf8('a'), noBytes),
  ])
    equal(error, undefined);
  store.enable();
  equal(whoIs({ token: ada }), 'invalidAuthToken', 'disabling auth ends all logins');
  equal(guard.loginIndex(credentials({ authorization: 'Bearer abc.76' })), 77);
});

test('callers are refused what they lack', () => {
  const caller = (metadata: Readonly<Record<string, string>>) => guard.identify(credentials(metadata)) as Caller;
  const [stranger, ada, chief] = [caller({}), caller({ token: login('ada') }), caller({ token: login(rootName) })];
  const requested = (who: Caller) => [
    guard.checkUser(who),
    guard.checkRoot(who),
    guard.checkRead(who, utf8('a'), noBytes),
    guard.checkRead(who, utf8('a'), utf8('b')),
    guard.checkWrite(who, utf8('a'), noBytes),
  ];
  deepEqual(requested(stranger), Array(5).fill('userEmpty'));
  deepEqual(requested(ada), [undefined, 'permissionDenied', undefined, 'permissionDenied', 'permissionDenied']);
  deepEqual(requested(chief), Array(5).fill(undefined));
});

test('a call that goes on keeps its user through other changes, and ends with the login', () => {
  const caller = guard.identify(credentials({ token: login('ada') })) as Caller;
  equal(guard.refresh(caller), caller);
  const newer = new Caller('x', 'ada', store.revision + 1);
  equal(guard.refresh(newer), newer, 'this member has yet to apply what another one has');
  store.addRole('another');
  store.changePassword(rootName, hash);
  deepEqual(guard.refresh(caller), new Caller(caller.address, 'ada', store.revision));
  store.changePassword('ada', hash);
  deepEqual(guard.refresh(caller), new Caller(caller.address, 'ada', store.revision));
  store.changePassword('ada', utf8('another hash'));
  equal(guard.refresh(caller), 'invalidAuthToken');
  const again = guard.identify(credentials({ token: login('ada') })) as Caller;
  equal(guard.refresh(again), again);
  store.deleteUser('ada');
  store.addUser('ada', hash);
  equal(guard.refresh(again), 'invalidAuthToken', 'a new user of the same name is somebody else');
  const stranger = guard.identify(credentials({})) as Caller;
  equal(guard.refresh(stranger), stranger);
});

test('a call that was identified by certificate outlasts the password, but not the permission', () => {
  const connection = credentials({}, 'ada');
  const byToken = guard.identify(Object.assign(connection, credentials({ token: login('ada') }, 'ada'))) as Caller;
  const caller = guard.identify(Object.assign(connection, { metadata: () => undefined })) as Caller;
  const checkRead = () => guard.checkRead(guard.refresh(caller) as Caller, utf8('a'), noBytes);
  store.changePassword('ada', utf8('another hash'));
  equal(guard.refresh(byToken), 'invalidAuthToken');
  equal(checkRead(), undefined);
  store.deleteUser('ada');
  equal(checkRead(), 'permissionDenied');
});

test('a signed token ends with the password, and with a restart after any change', () => {
  const signed = (authRevision: number) => ({ ...noTokens, identify: () => ({ username: 'ada', authRevision }) });
  const before = store.revision;
  const whoHas = (authRevision: number) => {
    guard = new UserGuard({ store, tokens: signed(authRevision), usersByCertificate: false });
    return whoIs({ token: 'signed' });
  };
  equal(whoHas(before), 'ada@0');
  store.changePassword(rootName, hash);
  equal(whoHas(before), 'ada@-1', 'still ada, but without access to keys');
  store.changePassword('ada', hash);
  equal(whoHas(before), 'authOldRevision');
  equal(whoHas(store.revision), 'ada@0');
  store.addRole('another');
  const issued = store.revision - 1;
  equal(whoHas(issued), 'ada@-1');
  store = new AuthStore(values, tokens);
  equal(whoHas(issued), 'authOldRevision', 'the change may have been a new password');
  equal(whoHas(store.revision), 'ada@0');
});

test('a signed token from before a change has ended for a user that came with a snapshot', () => {
  const joined = new AuthStore(values, tokens);
  store.addUser('eve', hash);
  const issued = store.revision;
  store.changePassword('eve', hash);
  joined.restore();
  deepEqual([joined.isLoginValid('eve', issued), joined.isLoginValid('eve', store.revision)], [false, true]);
});

test('this member acts as root, because Go members demand a user', () => {
  deepEqual([guard.internalCaller.username, guard.internalCaller.authRevision], [rootName, store.revision]);
  equal(guard.internalCaller, guard.internalCaller);
  store.addRole('another');
  equal(guard.internalCaller.authRevision, store.revision);
  store.disable();
  equal(guard.internalCaller, thisMember);
});
