// Proves: no program opens a debugger on SIGUSR1, and none prints a password or a control character that it was given.
import { doesNotMatch, equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { freePort, startMember } from '../../harness/member.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const address = async () => `127.0.0.1:${await freePort()}`;

async function serverCommand(t, ...flags) {
  const url = `http://${await address()}`;
  const own = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const peers = `--listen-peer-urls=http://${await address()}`;
  return { url, command: commandOf('quorate', `--data-dir=${join(tempDir(t), 'data')}`, peers, ...own, ...flags) };
}

async function started(t, command, words, env) {
  // The programs from npm have no such flag to protect them.
  const child = new TestProcess(
    command.filter((word) => word !== '--disable-sigusr1'),
    { env },
  );
  defer(t, () => child.stop('SIGKILL'));
  await waitFor(words, () => {
    if (!child.isRunning) throw new Error(child.tail);
    return `${child.stdout}${child.stderr}`.includes(words);
  });
  return child;
}

test('SIGUSR1 is ignored', async (t) => {
  const member = await startMember(t);
  await member.connect().put('a', 'value');
  const [to, env] = [`--endpoints=${member.endpoint}`, { NODE_OPTIONS: '--inspect-port=127.0.0.1:0' }];
  const proxy = async (kind) => commandOf('quorate', kind, 'start', to, `--listen-addr=${await address()}`);
  const children = [
    await started(t, (await serverCommand(t)).command, 'ready to serve client', env),
    await started(t, await proxy('grpc-proxy'), 'started gRPC proxy', env),
    await started(t, await proxy('gateway'), 'ready to proxy', env),
    await started(t, commandOf('quoratectl', to, 'watch', 'a', '--rev=1'), 'value', env),
  ];
  for (const child of children) child.signal('SIGUSR1');
  await setTimeout(1500);
  for (const child of children) {
    equal(child.isRunning, true);
    doesNotMatch(child.stderr, /Debugger/);
  }
});

test('a running member shows no secret of its variables and flags', async (t) => {
  const env = {
    ETCD_ROOT_PASSWORD: 'hunter2',
    ETCD_CHART_VALUE: 'hunter2',
    ETCD_DISCOVERY_PASSWORD: 'hunter2',
    ETCD_DISCOVERY_PASWORD: 'hunter2',
    QUORATE_DISCOVERY_USER: 'ada:hunter2',
  };
  const flags = ['--enable-pprof', '--log-level=debug', '--discovery-proxy', 'ada:hunter2@127.0.0.1:1'];
  // The log has this token, as etcd's does.
  flags.push('--initial-cluster-token=hush-token');
  const { url, command } = await serverCommand(t, ...flags, '--discovery-auth-token', '-hunter2');
  const member = await started(t, command, 'ready to serve client', env);
  match(member.stderr, /ETCD_ROOT_PASSWORD=\*\*\*/);
  doesNotMatch(member.stderr, /hunter2/);
  for (const path of ['/debug/vars', '/debug/pprof/cmdline', '/quorate/configuration', '/metrics']) {
    const response = await fetch(url + path);
    equal(response.status, 200);
    doesNotMatch(await response.text(), /hunter2|hush-token/, path);
  }
  doesNotMatch(await outputOf([...command, '--check-config'], { env }), /hunter2/);
});

test('errors show no secret', async (t) => {
  const closed = await address();
  const url = `http://ada:hunter2@${closed}`;
  const file = (content) => {
    const path = join(tempDir(t), 'etcd.yml');
    writeFileSync(path, content);
    return commandOf('quorate', '--check-config', `--config-file=${path}`);
  };
  const server = async (...flags) => (await serverCommand(t, ...flags)).command;
  const ctl = (...args) => commandOf('quoratectl', '--command-timeout=200ms', '--dial-timeout=200ms', ...args);
  const failing = [
    [await server(`--initial-advertise-peer-urls=${url}/path`)],
    [await server(`--initial-cluster=other=${url}`)],
    [await server(`--discovery=ftp://ada:hunter2@${closed}/token`)],
    [await server('---discovery-password=hunter2')],
    [await server(), { ETCD_LISTEN_METRICS_URLS: `${url}/path` }],
    [file('discovery-config:\n  auth:\n    password: "hunter2\n')],
    [file('discovery-config:\n  auth:\n    password: |hunter2\n')],
    [file('discovery-config:\n  auth:\n    password: *hunter2\n')],
    [file('discovery-config:\n  auth:\n    password: a: hunter2\n')],
    [file(`listen-peer-urls: ${url}/path\n`)],
    [ctl(`--endpoints=${closed}`, '--debug', '--user=ada:hunter2', 'get', 'a'), { ETCDCTL_ROOT_PASSWORD: 'hunter2' }],
    [ctl(`--endpoints=${closed}`, '--debug', 'get', 'a'), { ETCDCTL_PASSWORD: 'hunter2' }],
    [ctl(`--endpoints=${url}/path`, 'endpoint', 'status')],
    [commandOf('quoratectl', `--endpoints=${url}`, '--debug', 'ls'), { ETCDCTL_API: '2' }],
    [commandOf('quorate', 'grpc-proxy', 'start', `--endpoints=${url}/path`, `--listen-addr=${await address()}`)],
  ];
  const leaks = [];
  for (const [command, env] of failing) {
    const { code, stdout, stderr } = await run(command, { env, timeoutMs: 60_000 });
    if (code === 0) leaks.push(`succeeded: ${command.join(' ')}`);
    leaks.push(...`${stdout}${stderr}`.split('\n').filter((line) => line.includes('hunter2')));
  }
  equal(leaks.join('\n'), '');
});

test('stored text reaches no terminal raw', async (t) => {
  const odd = 'x\u009b2J\u202e\x1b[1m';
  const member = await startMember(t, { flags: ['--log-level=debug', '--log-format=console'] });
  const ctl = async (...args) => (await run(commandOf('quoratectl', `--endpoints=${member.url}`, ...args))).stdout;
  await member.connect().put(odd, odd.slice(0, -4));
  await ctl('user', 'add', `${odd}:password`);
  const own = [['history', '--prefix', 'x'], ['diff', '1'], ['export'], ['get', '--prefix', 'x', '--tree']];
  const shown = await Promise.all(own.map((args) => ctl(...args)));
  for (const text of shown) match(text, /x\\u009b2J\\u202e/);
  equal(await ctl('get', '--prefix', 'x', '--keys-only'), `${odd}\n\n`, 'as in etcdctl');
  await member.stop();
  shown.push(
    member.process.stderr,
    await outputOf(commandOf('quorateutl', 'wal', 'dump', `--data-dir=${member.dataDir}`)),
  );
  for (const text of shown) doesNotMatch(text.replaceAll(/[\n\t]/g, ''), /[\p{Cc}\p{Bidi_Control}]/u);
});
