// Proves: a user stays logged in, whatever happens to the token, also when streams are open.
import { deepEqual, equal, match } from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { authService, kvService, WatchResponse, watchService } from '../../gen/api.js';
import { startTestedMember, type TestedMember } from '../../host/fixtures/member.js';
import { errors } from '../../wire/errors.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { encode } from '../../wire/proto/table-codec.js';
import type { CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import { failure } from '../fixtures/failure.js';
import { ScriptedServer } from '../fixtures/scripted-server.js';
import { Channel } from './channel.js';
import type { ChannelOptions } from './options.js';

const longTimeouts: ChannelOptions = { requestTimeoutMs: 60_000, dialTimeoutMs: 30_000 };
const root = { user: 'root', password: 'secret' };
const key = utf8('services/web/1');

test('one login serves all calls that are made meanwhile', async () => {
  const paths = [authService.authenticate.path, kvService.range.path];
  await using server = await ScriptedServer.start(paths, () => undefined);
  using channel = new Channel({ ...longTimeouts, ...root, endpoints: server.url });
  await Promise.all(Array.from({ length: 20 }, () => channel.call(kvService.range, { key })));
  equal(server.calls.filter((path) => path === authService.authenticate.path).length, 1);
});

test('a call with a token of its own keeps it when a second member is asked, because the first one hangs', async () => {
  const tokens: (string | undefined)[] = [];
  const start = () =>
    ScriptedServer.start([kvService.txn.path], (_, call) =>
      tokens.push(call.metadata('token')) === 1 ? 'silence' : undefined,
    );
  await using one = await start();
  await using other = await start();
  using channel = new Channel({ ...longTimeouts, authToken: 'of the channel', endpoints: [one.url, other.url] });
  await channel.call(kvService.txn, { success: [{ requestRange: { key } }] }, { token: 'of the call' });
  deepEqual(tokens, ['of the call', 'of the call']);
});

test('a stream that is denied with a replaced token tries the current one', async () => {
  const tokens: (string | undefined)[] = [];
  await using server = await ScriptedServer.start([watchService.watch.path, kvService.range.path], (path, call) => {
    const token = call.metadata('token');
    if (path === kvService.range.path) return token === '1' ? 'invalidAuthToken' : undefined;
    tokens.push(token);
    const { code, text } = errors.permissionDenied;
    void channel.call(kvService.range, { key }).then(() => call.fail(code, text));
    return 'silence';
  });
  let logins = 0;
  const credentials = () => ({ token: `${++logins}` });
  using channel: Channel = new Channel({ ...longTimeouts, credentials, endpoints: server.url });
  const error = await new Promise<EtcdError | undefined>((ended) => {
    const stream = channel.open(watchService.watch, { message() {}, ended });
    stream.send({ createRequest: { key } });
    stream.halfClose();
  });
  deepEqual([error?.error, tokens], ['permissionDenied', ['1', '2']]);
});

test('with a replaced token, a denied watch ends its stream only if it is a new one', async () => {
  for (const created of [true, false]) {
    await using server = await ScriptedServer.start([watchService.watch.path, kvService.range.path], (path, call) => {
      if (path === kvService.range.path) return call.metadata('token') === '1' ? 'invalidAuthToken' : undefined;
      const denial = encode(WatchResponse, { created, canceled: true, cancelReason: errors.permissionDenied.text });
      void channel.call(kvService.range, { key }).then(() => call.reply(denial));
      return 'silence';
    });
    let logins = 0;
    const credentials = () => ({ token: `${++logins}` });
    using channel: Channel = new Channel({ ...longTimeouts, credentials, endpoints: server.url });
    const hasEnded = await new Promise<boolean>((resolve) => {
      const stream = channel.open(watchService.watch, { message: () => resolve(false), ended: () => resolve(true) });
      stream.send({ createRequest: { key } });
      stream.halfClose();
    });
    equal(hasEnded, created);
  }
});

/** Opens a watch stream. Returns a function that creates a watch on it and resolves to what the server answers. */
function watching(channel: Channel, options?: CallOptions) {
  let settle: (outcome: WatchResponse | EtcdError | undefined) => void = () => {};
  const events = {
    message: (response: WatchResponse) => settle(response),
    ended: (error: EtcdError | undefined) => settle(error),
  };
  const stream = channel.open(watchService.watch, events, options);
  return () =>
    new Promise<WatchResponse | EtcdError | undefined>((resolve) => {
      settle = resolve;
      stream.send({ createRequest: { key } });
    });
}

const folder = mkdtempSync(join(tmpdir(), 'quorate-credentials-'));
after(() => rmSync(folder, { recursive: true, force: true }));
const secret = join(folder, 'secret');
writeFileSync(secret, 'not very secret');

for (const authToken of ['simple', `jwt,sign-method=HS256,priv-key=${secret}`]) {
  describe(`with ${authToken.split(',')[0]} tokens`, () => {
    let member: TestedMember;
    const open = (options: ChannelOptions) => new Channel({ ...longTimeouts, ...options, endpoints: member.clientUrl });
    /** Makes all present tokens invalid. */
    const changeUsers = async () => {
      using other = open(root);
      await other.call(authService.authDisable, {});
      await other.call(authService.userAdd, { name: `user-${performance.now()}`, password: 'x' });
      await other.call(authService.authEnable, {});
    };
    before(async () => {
      member = await startTestedMember({ authToken });
      using nobody = open({});
      await nobody.call(authService.userAdd, { name: 'root', password: 'secret' });
      await nobody.call(authService.roleAdd, { name: 'root' });
      await nobody.call(authService.userGrantRole, { user: 'root', role: 'root' });
      await nobody.call(authService.authEnable, {});
    });
    after(() => member.close());

    test('a call whose token is refused is made again with a new one', async () => {
      using channel = open(root);
      for (let i = 0; i < 3; i++) {
        await channel.call(kvService.put, { key, value: utf8(`${i}`) });
        await changeUsers();
      }
      equal((await channel.call(kvService.range, { key })).kvs.length, 1);
    });

    test('a stream whose token is refused ends, and the next one has a new token', async () => {
      using channel = open(root);
      const watch = watching(channel);
      const first = await watch();
      equal(first instanceof EtcdError, false);
      await changeUsers();
      const lost = await watch();
      equal(lost instanceof EtcdError && lost.code, grpcCode.unavailable);
      const again = await watching(channel)();
      equal(again !== undefined && 'canceled' in again && again.canceled, false);
    });

    test('a wrong password, and a token that was given and is not valid, are reported', async () => {
      using stranger = open({ user: 'root', password: 'guessed' });
      const rejected = await failure(stranger.call(kvService.range, { key }));
      equal(rejected.error, 'authFailed');
      match(rejected.message, /^etcdserver: authentication failed, invalid user ID or password \(Range\)/);
      using admin = open(root);
      equal((await failure(admin.call(authService.userAdd, { password: 'x' }))).error, 'userEmpty');
      using forger = open({ ...root, authToken: 'forged' });
      equal((await failure(forger.call(kvService.range, { key }))).error, 'invalidAuthToken');
      // No login can help a stream that was given its token.
      const canceled = await watching(admin, { token: 'forged' })();
      match(`${canceled && 'cancelReason' in canceled && canceled.cancelReason}`, /invalid auth token/);
    });
  });
}
