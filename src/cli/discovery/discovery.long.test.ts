// Proves: `quorate discovery` makes a token and prints flags with which members join, and shows who has registered.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { Channel } from '../../client/channel/channel.js';
import { processClock } from '../../client/fixtures/process-clock.js';
import { authService } from '../../gen/api.js';
import { RegistryClient } from '../../host/bootstrap/discovery/registry-client.js';
import { startMember } from '../../host/embed.js';
import { runCommand } from '../command-tree.js';
import { outcomeOf } from '../fixtures/outcome.js';
import { accessOf } from '../server/settings/discovery.js';
import { startOf } from '../server/validation/server-config.js';
import { quorate } from './discovery.js';

// The service is in this process, so a stall of the process must not cause timeouts.
processClock();

const run = (...words: string[]) => outcomeOf((output) => runCommand(quorate, ['discovery', ...words], output));

/** Reads flags as a member does. */
function configOf(flags: string) {
  const readFile = () => ({ ok: false, why: '' }) as const;
  const start = startOf({
    argv: ['quorate', ...flags.trim().split(' ')],
    environment: {},
    readFile,
    defaultHost: undefined,
  });
  if (start.kind !== 'run') throw new Error(start.kind);
  return start.config;
}

test('a token, and the members that use it', async () => {
  await using service = await startMember();
  const endpoints = service.clientUrl;
  using root = new Channel({ endpoints });
  await root.call(authService.userAdd, { name: 'root', password: 'a:b' });
  await root.call(authService.userGrantRole, { user: 'root', role: 'root' });
  await root.call(authService.authEnable, {});
  const access = [`--endpoints=${endpoints}`, '--user=root:a:b'];
  const made = await run('new', '--size=2', ...access);
  match(
    made.out,
    /^--discovery-token=[0-9a-f-]{36} --discovery-endpoints=\S+ --discovery-user=root --discovery-password=a:b\n$/,
  );
  const config = configOf(made.out);
  const token = config.discoveryToken;
  deepEqual(await run('status', token, ...access), { code: 0, out: '0 of 2 members have registered\n', err: '' });
  using registry = new RegistryClient(token, accessOf(config), silentLogger);
  await registry.register({ id: 'a1', urls: 'a=http://10.0.0.1:2380' });
  const { out } = await run('status', token, ...access);
  match(out, /^1 of 2 members have registered\n(?:.*\n)*.* a1 │ a=http:\/\/10.0.0.1:2380 │\n/);
  equal((await run('status', 'other', ...access)).err, 'Error: there is no token other\n');
  equal((await run('status', token, access[0] ?? '')).err, 'Error: etcdserver: user name is empty\n');
});

test('flags for a shell, and what is refused', async () => {
  await using service = await startMember();
  const access = [`--endpoints=${service.clientUrl}`, '--user=it', "--password=isn't", '--dial-timeout=9s'];
  const { out } = await run('new', ...access);
  match(out, / --discovery-dial-timeout=9s --discovery-user=it '--discovery-password=isn'\\''t'\n$/);
  deepEqual(await run('new', '--size=0'), { code: 1, out: '', err: 'Error: invalid cluster size 0\n' });
  match((await run('new', access[0] ?? '', '--user=it:')).err, /must not be empty/);
  equal((await run('status')).err, 'Error: discovery status takes one argument: the token\n');
  match(
    (await run('new', '--endpoints=127.0.0.1:1')).err,
    /^Error: no endpoint can be reached: http:\/\/127.0.0.1:1: dial tcp 127.0.0.1:1: connect: connection refused\n$/,
  );
});
