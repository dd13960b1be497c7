// Proves: the client logs in again for the errors of older etcd versions, and for a password that has just changed.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { authService, maintenanceService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { failure } from '../fixtures/failure.js';
import { ScriptedServer } from '../fixtures/scripted-server.js';
import { Channel } from './channel.js';

const longTimeouts = { requestTimeoutMs: 60_000, dialTimeoutMs: 30_000 };
const login = authService.authenticate.path;
const { defragment, snapshot } = maintenanceService;

for (const text of ['auth: user name is empty', 'auth: invalid auth token', 'auth: revision in header is old'])
  test(`a maintenance call or stream that ends with "${text}" is made again after a login`, async () => {
    let attempts = 0;
    await using server = await ScriptedServer.start([login, defragment.path, snapshot.path], (path, call) => {
      if (path === login || ++attempts % 2 === 0) return undefined;
      call.fail(grpcCode.unknown, text);
      return 'silence';
    });
    using channel = new Channel({ ...longTimeouts, user: 'root', password: 'secret', endpoints: server.url });
    await channel.call(defragment, {});
    const error = await new Promise((ended) => channel.open(snapshot, { message() {}, ended }).send({}));
    equal(error, undefined);
    deepEqual(server.calls, [login, defragment.path, login, defragment.path, snapshot.path, login, snapshot.path]);
  });

test('a password that changes during a login is tried at once, and an unchanged one is not tried twice', async () => {
  let password = 'old';
  let accepts = true;
  await using server = await ScriptedServer.start([login, defragment.path], () => {
    if (accepts && password === 'new') return undefined;
    password = 'new';
    return 'authFailed';
  });
  const options = { ...longTimeouts, credentials: () => ({ user: 'ada', password }), endpoints: server.url };
  using channel = new Channel(options);
  await channel.call(defragment, {});
  deepEqual(server.calls.splice(0), [login, login, defragment.path]);
  accepts = false;
  using rejected = new Channel(options);
  equal((await failure(rejected.call(defragment, {}))).error, 'authFailed');
  deepEqual(server.calls, [login]);
});
