// Proves: with users, every watch gets every event, whatever range it watches and whoever watches.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../base/bytes.js';
import { Permission_Type as Type } from '../gen/authpb/auth_pb.js';
import { Auth, KV, Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { startMember } from './embed.js';
import { UserClient } from './fixtures/user-client.js';

const [prefix, pastPrefix] = [utf8('app/'), utf8('app0')];
const names = ['app/1', 'app/2', 'app/3'];
const everything = new Uint8Array(1);
const watched = {
  'a prefix': { key: prefix, rangeEnd: pastPrefix },
  'a key': { key: utf8('app/2') },
  'a part of the prefix': { key: utf8('app/1'), rangeEnd: utf8('app/3') },
};

test('watches of users get all events', async () => {
  await using member = await startMember();
  const url = member.clientUrl;
  const { userAdd, userGrantRole, roleAdd, roleGrantPermission, authEnable } = Auth.method;
  using setup = await UserClient.dial(url);
  // Ada may read exactly the prefix, and Bob everything.
  const permissions = { ada: [prefix, pastPrefix], bob: [everything, everything] } as const;
  for (const [name, [key, rangeEnd]] of Object.entries(permissions)) {
    equal(await setup.call(userAdd, { name, password: name }).rejection, '');
    equal(await setup.call(roleAdd, { name }).rejection, '');
    equal(await setup.call(roleGrantPermission, { name, perm: { key, rangeEnd, permType: Type.READ } }).rejection, '');
    equal(await setup.call(userGrantRole, { user: name, role: name }).rejection, '');
  }
  equal(await setup.call(userAdd, { name: 'root', password: 'root' }).rejection, '');
  equal(await setup.call(userGrantRole, { user: 'root', role: 'root' }).rejection, '');
  equal(await setup.call(authEnable, {}).rejection, '');

  using root = await UserClient.login(url, 'root', 'root');
  using ada = await UserClient.login(url, 'ada', 'ada');
  using bob = await UserClient.login(url, 'bob', 'bob');
  const watches = Object.entries({ root, ada, bob }).flatMap(([user, client]) =>
    Object.entries(watched).map(([what, range]) => ({
      title: `${user} watches ${what}`,
      call: client.call(Watch.method.watch, { requestUnion: { case: 'createRequest', value: range } }),
      expected: what === 'a prefix' ? names : what === 'a key' ? ['app/2'] : ['app/1', 'app/2'],
    })),
  );
  for (const { call } of watches) await call.response(1);
  for (const name of names) equal(await root.call(KV.method.put, { key: utf8(name) }).rejection, '');
  for (const { title, call, expected } of watches) {
    await call.response(1 + expected.length);
    const events = call.responses.flatMap((response) => response.events.map(({ kv }) => text(kv?.key ?? everything)));
    deepEqual(events, expected, title);
  }
});
