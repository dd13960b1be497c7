// Proves: no password, hash, token or value appears in the log at any level, on a page of the server, in an error or in
// a crash report, and no password in any file.
import { equal, ok } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { routeDemands } from '../../auth/demands.js';
import { utf8 } from '../../base/bytes.js';
import { jsonText } from '../../base/text/json.js';
import { Auth, KV, Watch } from '../../gen/etcdserverpb/rpc_pb.js';
import { RecordingLogger } from '../../server/fixtures/recording-logger.js';
import { startMember } from '../embed.js';
import { UserClient } from '../fixtures/user-client.js';

const folder = mkdtempSync(join(tmpdir(), 'quorate-secrets-'));
after(() => rmSync(folder, { recursive: true }));

const [first, second, wrong, value] = ['hunter2-first', 'hunter2-second', 'hunter2-wrong', 'hunter2-value'];
const { authenticate, authEnable, userAdd, userChangePassword, userDelete, userGrantRole } = Auth.method;

/** Everything that a member with users does, with one call of each kind. Returns the tokens and all errors. */
async function useUsers(url: string): Promise<{ tokens: string[]; errors: string[] }> {
  using stranger = await UserClient.dial(url);
  const errors = [
    await stranger.call(userAdd, { name: 'root', password: first }).rejection,
    await stranger.call(userGrantRole, { user: 'root', role: 'root' }).rejection,
    await stranger.call(authEnable, {}).rejection,
    await stranger.call(authenticate, { name: 'root', password: wrong }).rejection,
    await stranger.call(authenticate, { name: 'nobody', password: wrong }).rejection,
  ];
  using root = await UserClient.login(url, 'root', first);
  using forger = await UserClient.dial(url, 'hunter2-forged.77');
  errors.push(
    await root.call(userAdd, { name: 'root', password: second }).rejection,
    await root.call(userAdd, { name: 'ada', password: `${second}${'x'.repeat(72)}` }).rejection,
    await root.call(userAdd, { name: 'ada', password: first }).rejection,
    await root.call(userChangePassword, { name: 'nobody', password: second }).rejection,
    await root.call(userChangePassword, { name: 'ada', password: second }).rejection,
    await root.call(KV.method.put, { key: utf8('a'), value: utf8(value) }).rejection,
    await root.call(KV.method.range, { key: utf8('a') }).rejection,
    await forger.call(KV.method.put, { key: utf8('a'), value: utf8(value) }).rejection,
  );
  using ada = await UserClient.login(url, 'ada', second);
  errors.push(await ada.call(KV.method.put, { key: utf8('a'), value: utf8(value) }).rejection);
  const watch = { requestUnion: { case: 'createRequest' as const, value: { key: utf8('a') } } };
  errors.push((await forger.call(Watch.method.watch, watch).response(1)).cancelReason);
  errors.push(await root.call(userDelete, { name: 'ada' }).rejection);
  errors.push(await ada.call(KV.method.put, { key: utf8('a') }).rejection);
  return { tokens: [root.token ?? '', ada.token ?? ''], errors };
}

/** Hashes are also sent in base64. */
const hashes = ['$2a$', Buffer.from('$2a$').toString('base64').slice(0, 5)];

function checkClean(what: string, shown: string, tokens: readonly string[]): void {
  const secrets = ['hunter2', ...hashes, ...tokens, ...tokens.map((token) => token.split('.')[0] ?? '')];
  for (const found of secrets) {
    const at = shown.indexOf(found);
    equal(at, -1, `${what} shows ${shown.slice(Math.max(0, at - 200), at + 50)}`);
  }
}

// A page that shows recent requests contained the passwords of those who had logged in.
test('CVE-2021-28235', async () => {
  const dir = mkdtempSync(join(folder, 'member-'));
  const log = new RecordingLogger();
  {
    await using member = await startMember({ dir, log });
    const { tokens, errors } = await useUsers(member.clientUrl);
    equal(
      tokens.every((token) => /^[a-zA-Z]{16}\.\d+$/.test(token)),
      true,
    );
    checkClean('an error', errors.join('\n'), tokens);
    ok(log.find('request stats') !== undefined && log.find('invalid authentication was requested') !== undefined);
    checkClean('the log', inspect(log.lines, { depth: 9, maxArrayLength: null, maxStringLength: null }), tokens);
    const paths = [
      ...Object.keys(routeDemands.client),
      '/debug/requests',
      '/debug/events',
      '/debug/pprof/cmdline',
      '/v3/auth',
    ];
    for (const path of paths) checkClean(path, await (await fetch(member.clientUrl + path)).text(), tokens);
  }
  for (const name of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    const path = join(dir, name);
    if (statSync(path).isDirectory()) continue;
    const content = readFileSync(path);
    for (const password of [first, second, wrong]) equal(content.includes(password), false, `${password} in ${name}`);
  }
});

test('a crash during a login', () => {
  const url = (path: string) => jsonText(new URL(path, import.meta.url).href);
  const script = `
    import { Worker } from 'node:worker_threads';
    import { Auth } from ${url('../../gen/etcdserverpb/rpc_pb.js')};
    import { exitOnUncaughtError } from ${url('../process/crash.js')};
    import { startMember } from ${url('../embed.js')};
    import { openLogger } from ${url('../logging/open-logger.js')};
    import { UserClient } from ${url('../fixtures/user-client.js')};
    const log = openLogger({ level: 'debug', format: 'json', outputs: ['stderr'] });
    exitOnUncaughtError(log);
    const { clientUrl } = await startMember({ log });
    const client = await UserClient.dial(clientUrl);
    const { userAdd, userGrantRole, authEnable, authenticate } = Auth.method;
    await client.call(userAdd, { name: 'root', password: '${first}' }).rejection;
    await client.call(userGrantRole, { user: 'root', role: 'root' }).rejection;
    await client.call(authEnable, {}).rejection;
    Worker.prototype.postMessage = (task) => { throw new Error('no thread for ' + task.kind); };
    client.call(authenticate, { name: 'root', password: '${first}' });`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' });
  equal(status, 2, stderr);
  ok(stderr.includes('"error":"no thread for check"'), stderr);
  checkClean('the crash report', stderr, []);
});
