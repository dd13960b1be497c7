// Proves: the guide to patterns works as it is printed, with TLS and a user who may read only /app/. Patterns give the
// same results on etcd, on the last release and through proxies, and a watch moves between those members.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, type Etcd } from '../../dist/client/index.js';
import { blocksOf, sessionOf } from '../../tools/docs/code-blocks.js';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { freePort, type Member, startMember } from '../harness/member.js';
import { pageOf } from '../harness/page.js';
import { outputOf, run, startProcess } from '../harness/processes.js';
import { type Command, commandOf, root } from '../harness/programs.js';
import { releasedProgram } from '../harness/releases.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const blocks = blocksOf('docs/how-to/patterns.md');

/** Runs a command until it has printed `length` characters. */
async function firstOutputOf(t: TestContext, command: Command, length: number): Promise<string> {
  const child = startProcess(t, command, { group: true });
  await waitFor('the output', () => child.stdout.length >= length || !child.isRunning);
  await child.stop();
  return child.stdout;
}

test('the guide', async (t) => {
  const certificates = new Certificates(tempDir(t));
  const member = await startMember(t, { certificates, flags: ['--bcrypt-cost=4'] });
  const { auth } = member.connect();
  await auth.addRole('app');
  await auth.grantPermission('app', 'readwrite', { prefix: '/app/' });
  for (const [user, role] of Object.entries({ root: 'root', ada: 'app' })) {
    await auth.addUser(user, 'secret');
    await auth.grantRole(user, role);
  }
  await auth.enable();
  const files = { cacert: 'authority.crt', cert: 'good.crt', key: 'good.key' };
  const tlsFlags = Object.entries(files).map(([flag, name]) => `--${flag}=${certificates.path(name)}`);
  const ctl = commandOf('quoratectl', `--endpoints=${member.url}`, '--user=ada:secret', ...tlsFlags);
  const steps = blocks.flatMap(({ language, code }) => (language === 'console' ? sessionOf(code) : []));
  equal(steps.length, 7);
  for (const { command, output } of steps) {
    const pasted: Command = ['bash', '-c', `exec "$@" ${command.replace('quoratectl ', '')} 2>&1`, 'bash', ...ctl];
    const shown = `${output.filter((line) => line !== '^C').join('\n')}\n`;
    equal(output.includes('^C') ? await firstOutputOf(t, pasted, shown.length) : (await run(pasted)).stdout, shown);
  }

  const code = blocks.find(({ language }) => language === 'ts')?.code ?? '';
  const printed: string[] = [];
  const example = (async () => {}).constructor('etcd', 'console', code);
  await example(member.connect({ auth: { user: 'ada', password: 'secret' } }), {
    log: (line: unknown) => printed.push(`${line}`),
  });
  equal(printed.length, 2);
  deepEqual(
    printed,
    [...code.matchAll(/; \/\/ (.*)$/gm)].map(([, line]) => line),
  );
});

async function startProxy(t: TestContext, program: string, member: Pick<Member, 'endpoint'>): Promise<string> {
  const port = await freePort();
  const dir = tempDir(t);
  const flags = [`--listen-addr=127.0.0.1:${port}`, `--endpoints=${member.endpoint}`, `--data-dir=${dir}`];
  startProcess(t, commandOf(program, 'grpc-proxy', 'start', `--advertise-client-url=127.0.0.1:${port}`, ...flags));
  await waitFor('the proxy', () => pageOf(port, '/health', 5000));
  return `http://127.0.0.1:${port}`;
}

async function fill(etcd: Etcd): Promise<void> {
  for (let first = 100; first < 400; first += 50) {
    const names = Array.from({ length: 50 }, (_, i) => `/app/${first + i}/`);
    const puts = names.flatMap((name, i) => [
      etcd.at(`${name}config`).put(`${i % 7}`),
      etcd.at(`${name}status`).put(''),
    ]);
    await etcd
      .txn()
      .then(...puts)
      .commit();
  }
}

test('every kind of member and proxy gives the same results', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', releasedProgram, 'etcd'] });
  const [ours, , go] = cluster.members;
  ok(ours && go);
  await fill(ours.connect());
  const proxies = [
    await startProxy(t, 'quorate', ours),
    await startProxy(t, 'quorate', go),
    await startProxy(t, releasedProgram, ours),
    await startProxy(t, 'etcd', ours),
  ];
  const glob = ['--glob', '/app/*5/config'];
  const resultsAt = async (url: string, canStream: boolean) => {
    const ctl = (...words: string[]) => commandOf('quoratectl', `--endpoints=${url}`, ...words);
    const json = async (...flags: string[]) => {
      const { header: _, ...body } = JSON.parse(await outputOf(ctl('get', ...glob, '-w', 'json', ...flags)));
      return body;
    };
    const events = await outputOf(ctl('get', ...glob));
    const limited = await json('--limit=3');
    if (canStream) deepEqual(await json('--limit=3', '--stream'), limited, url);
    const watched = await firstOutputOf(
      t,
      ctl('watch', ...glob, '--rev=1', '--progress-notify'),
      events.length + 4 * 30,
    );
    equal(watched.replaceAll('PUT\n', ''), events, url);
    return [
      events,
      limited,
      await json('--sort-by=VALUE', '--limit=9'),
      await outputOf(ctl('ls', ...glob, '--limit=20')),
    ];
  };
  const expected = await resultsAt(ours.url, true);
  deepEqual([expected[1].kvs.length, expected[1].more, expected[1].count], [3, true, 30]);
  for (const url of [...cluster.urls.slice(1), ...proxies])
    deepEqual(await resultsAt(url, url !== proxies.at(-1)), expected, url);
});

test('watches move between kinds of members, directly and behind a proxy, past a compaction', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', releasedProgram, 'etcd'] });
  const clients = [cluster.urls, await startProxy(t, 'quorate', { endpoint: cluster.urls.join() })].map((urls) => {
    const client = connect(urls, { requestTimeoutMs: 60_000 });
    defer(t, () => client.close());
    return client;
  });
  const watches = clients.map((client) => client.watch({ glob: '/app/*/config' }));
  await Promise.all(watches.map(({ ready }) => ready));
  for (const [at, member] of [...cluster.members, ...cluster.members].entries()) {
    const other = cluster.members[(at + 1) % 3]?.connect();
    ok(other);
    for (let i = 0; i < 5; i++) await other.put('/app/a/status', 'up');
    const { revision } = await other.put('/app/a/status', 'up');
    await other.compact(revision, { physical: true });
    await member.stop();
    await waitFor('a leader', () => other.put('/elsewhere', '').catch(() => false));
    await other.put(`/app/${at}/config`, '');
    for (const watch of watches) equal((await watch.next()).value?.key, `/app/${at}/config`);
    await member.start().ready();
  }
});

test('hints, times and mistakes', async (t) => {
  const member = await startMember(t);
  const ctl = (...words: string[]) => run(commandOf('quoratectl', `--endpoints=${member.url}`, ...words));
  await member.connect().put('/app/*', 'a key with a star');
  const hint = 'Hint: no key was found. * is a wildcard only with --glob.\n';
  for (const words of [['get'], ['get', '--prefix', '--stream'], ['ls']])
    deepEqual(await ctl(...words, '/app/*/config'), { code: 0, stdout: '', stderr: hint });
  for (const words of [['/app/*'], ['/missing'], ['--glob', '/missing/*'], ['/app/*', '--min-mod-rev=9']])
    equal((await ctl('get', ...words)).stderr, '');
  const link = join(tempDir(t), 'etcdctl');
  symlinkSync(join(root, 'bin', 'quoratectl.js'), link);
  const asEtcdctl = await run([process.execPath, link, `--endpoints=${member.url}`, 'get', '/app/*/config']);
  deepEqual(asEtcdctl, { code: 0, stdout: '', stderr: '' });

  const listed = await waitFor('the time of the write', async () => {
    const result = await ctl('ls', '--glob', '/app/*', '--time=now');
    return result.code === 0 && result;
  });
  match(listed.stderr, /^Reading revision 2,/);
  ok(listed.stdout.includes('/app/*'));
  for (const [words, error] of [
    [['ls', '--time=now', '--rev=2'], /cannot be set at the same time/],
    [['get', '--glob', '--prefix', 'a*'], /cannot be set at the same time/],
    [['get', '--glob', 'a', 'b'], /single quotes/],
    [['watch', '--glob', 'a\\'], /a backslash must precede/],
    [['ls', '--glob', 'a:*', '--separator=:'], /always \//],
    [['del', '--glob', '/app/*'], /unknown flag/],
  ] as const) {
    const { code, stderr } = await ctl(...words);
    ok(code !== 0);
    match(stderr, error);
  }
});
