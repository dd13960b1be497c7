// Proves: `quorate dev` runs a cluster and carries out typed commands, reports what prevents a start, and leaves no
// process behind, however it ends.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect } from '../../client/index.js';
import { freePorts } from '../../net/fixtures/free-ports.js';
import { parseDevArguments } from './options.js';
import { portError } from './ports.js';
import { isNotable, memberLine } from './view.js';

const program = fileURLToPath(new URL('../../../bin/quorate.js', import.meta.url));
const quick = ['--', '--heartbeat-interval=50', '--election-timeout=500'];
const timeoutMs = 120_000;

class Dev {
  readonly child: ChildProcess;
  readonly closed: Promise<unknown[]>;
  output = '';
  #read = 0;

  constructor(args: readonly string[]) {
    this.child = spawn(process.execPath, [program, 'dev', ...args]);
    this.closed = once(this.child, 'close');
    for (const stream of [this.child.stdout, this.child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output += chunk;
      });
    }
  }

  type(line: string): void {
    this.child.stdin?.write(`${line}\n`);
  }

  /** Runs the command that the introduction suggests, as it is printed. */
  runSuggestion(): void {
    const [, line = ''] = /in another terminal:\n(.*)/.exec(this.output) ?? [];
    const env = { ...process.env, ETCDCTL_COMMAND_TIMEOUT: '60s', ETCDCTL_DIAL_TIMEOUT: '60s' };
    const { status, stdout, stderr } = spawnSync(line, { shell: true, cwd: tmpdir(), env, encoding: 'utf8' });
    equal(status, 0, `${line}\n${stderr}`);
    match(stdout, /IS LEADER/);
  }

  /** Waits for a match in the output that follows the previous match. */
  async until(pattern: RegExp): Promise<string> {
    const untilMs = Date.now() + timeoutMs;
    for (;;) {
      const found = pattern.exec(this.output.slice(this.#read));
      if (found !== null) {
        this.#read += found.index + found[0].length;
        return found[1] ?? found[0];
      }
      ok(Date.now() < untilMs, `${pattern} did not come:\n${this.output}`);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

function scratch(context: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-dev-test-'));
  context.after(() => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
  return dir;
}

test('three members can be killed, restarted and paused, and all end when their parent does', async (context) => {
  const port = await freePorts(6);
  const args = [`--base-port=${port}`, `--data-dir=${scratch(context)}`, ...quick];
  const dev = new Dev(args);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/quoratectl\S* --endpoints=http:\/\/127.0.0.1:\d+,/);
  await dev.until(/all 3 members serve, m\d leads/);
  dev.runSuggestion();
  {
    await using etcd = connect(`http://127.0.0.1:${port}`);
    deepEqual((await etcd.list({ prefix: '' }, { timeoutMs })).pairs, []);
  }

  const second = new Dev(args);
  deepEqual((await second.closed)[0], 1);
  match(second.output, new RegExp(`port ${port} \\(clients of m1\\) is in use`));
  match(second.output, /Choose another --base-port/);

  dev.type('status');
  await dev.until(/m\d +running +leader/);
  dev.type('kill leader');
  // On a busy machine another member may lead by now.
  const leader = await dev.until(/── (m\d) killed/);
  const next = await dev.until(/(m\d) became leader at term/);
  dev.type(`restart ${leader.slice(1)}`);
  await dev.until(new RegExp(`── ${leader} started`));
  await dev.until(new RegExp(`${leader} │ .*ready to serve`));
  dev.type(`leader ${leader}`);
  await dev.until(new RegExp(`${leader} is now the leader`));
  dev.type(`pause ${next}`);
  await dev.until(new RegExp(`${next} paused`));
  dev.type('status');
  await dev.until(new RegExp(`${next} +paused`));
  dev.type('wink 2');
  await dev.until(/'wink' is not a command/);
  dev.type('kill m9');
  await dev.until(/there is no member 'm9'/);

  dev.child.kill('SIGKILL');
  const untilMs = Date.now() + timeoutMs;
  for (let at = 0; at < 6; at++) {
    while ((await portError(port + at)) !== undefined) {
      ok(Date.now() < untilMs, `port ${port + at} is still held`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
});

test('with --tls, members and clients use certificates', async (context) => {
  const dir = scratch(context);
  const args = [`--base-port=${await freePorts(4)}`, '--members=2', `--data-dir=${dir}`];
  const dev = new Dev([...args, '--tls', ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/--endpoints=https:\S+ --cacert=\S+ --cert=\S+ --key=\S+ endpoint status/);
  await dev.until(/all 2 members serve, m\d leads/);
  dev.runSuggestion();
  dev.type('status');
  await dev.until(/m\d +running +leader/);
  dev.type('quit');
  equal((await dev.closed)[0], 0);
  const plain = new Dev(args);
  equal((await plain.closed)[0], 1);
  match(plain.output, /were created with --tls, and must be restarted the same way/);
});

test('with --auth, clients must log in, and the printed command does', async (context) => {
  const dir = scratch(context);
  const args = [`--base-port=${await freePorts(4)}`, '--members=2', `--data-dir=${dir}`, '--auth', ...quick];
  // The second run finds the user of the first.
  for (let run = 0; run < 2; run++) {
    const dev = new Dev(args);
    context.after(() => dev.child.kill('SIGKILL'));
    const url = await dev.until(/--endpoints=(http:[^,\s]+)\S* --user=root:root endpoint status/);
    await dev.until(/all 2 members serve, m\d leads/);
    dev.runSuggestion();
    await using stranger = connect(url);
    await rejects(stranger.maintenance.status(), /user name is empty/);
    await using root = connect(url, { auth: { user: 'root', password: 'root' } });
    await root.maintenance.status();
    dev.type('quit');
    equal((await dev.closed)[0], 0);
  }
});

test('the leader is found after the user has enabled authentication', async (context) => {
  const port = await freePorts(2);
  const dev = new Dev([`--base-port=${port}`, '--members=1', `--data-dir=${scratch(context)}`, ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/members serve/);
  await using etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: timeoutMs });
  await etcd.auth.addUser('root', 'unknown to dev');
  await etcd.auth.grantRole('root', 'root');
  await etcd.auth.enable();
  dev.type('status');
  await dev.until(/m1 +requires a login/);
  dev.type('kill leader');
  equal(await dev.until(/m1 killed|there is no leader/), 'm1 killed');
});

test('the demo also runs with TLS and a login, and ends while its members are down', async (context) => {
  const dev = new Dev([`--base-port=${await freePorts(2)}`, '--members=1', '--demo', '--tls', '--auth', ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  equal(await dev.until(/the demo did not start|members serve/), 'members serve');
  dev.type('stop all');
  await dev.until(/m1 stopped/);
  dev.type('quit');
  equal((await dev.closed)[0], 0);
});

test('the demo rejects a data directory, and leaves data alone that a server flag names', async (context) => {
  const [port, dir] = [await freePorts(2), scratch(context)];
  equal(parseDevArguments(['--demo', `--data-dir=${dir}`]).kind, 'invalid');
  for (const flags of [[], ['--demo']]) {
    const dev = new Dev([`--base-port=${port}`, '--members=1', ...flags, ...quick, `--data-dir=${dir}`]);
    context.after(() => dev.child.kill('SIGKILL'));
    await dev.until(/members serve/);
    await using etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: timeoutMs });
    if (flags.length === 0) await etcd.put('config/features', 'mine');
    else match(dev.output, /the demo did not start: .*belongs to another cluster/);
    doesNotMatch(dev.output, /kill leader/);
    equal((await etcd.list({ prefix: '' })).revision, 2);
    dev.type('stop all');
    dev.type('quit');
    await dev.closed;
  }
});

test('the demo does not write to another cluster on its port, and resumes when its own is back', async (context) => {
  const port = await freePorts(2);
  const args = [`--base-port=${port}`, '--members=1'];
  const dev = new Dev([...args, '--demo', ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  const data = join(await dev.until(/data in (\S+), removed on exit/), 'm1');
  await dev.until(/members serve/);
  // Without its directory, the member closes its ports long before it exits.
  renameSync(data, `${data}.away`);
  await dev.until(/exiting in 30 s/);
  const other = new Dev([...args, ...quick]);
  context.after(() => other.child.kill('SIGKILL'));
  await other.until(/members serve/);
  await sleep(6000);
  await using etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: timeoutMs });
  equal((await etcd.list({ prefix: '' })).revision, 1);
  other.type('quit');
  await other.closed;
  renameSync(`${data}.away`, data);
  await dev.until(/m1 exited/);
  dev.type('restart 1');
  await dev.until(/ready to serve/);
  for await (const _ of etcd.watch({ prefix: 'orders/' }, { signal: AbortSignal.timeout(timeoutMs) })) {
    dev.type('quit');
    await dev.closed;
    return;
  }
  ok(false, 'no order was placed');
});

test('the demo starts although a client has written first', async (context) => {
  const port = await freePorts(6);
  // The demo waits for all members, so the cluster must form without the third.
  const dev = new Dev([`--base-port=${port}`, '--demo', ...quick, '--allow-absent-members']);
  context.after(() => dev.child.kill('SIGKILL'));
  dev.type('stop 3');
  await dev.until(/m1 │ .*ready to serve/);
  await using etcd = connect(`http://127.0.0.1:${port}`, { requestTimeoutMs: timeoutMs });
  await etcd.put('hello', 'world');
  dev.type('restart 3');
  await dev.until(/kill leader/);
  ok(await etcd.get('config/features'));
  dev.type('quit');
  await dev.closed;
});

test('a member that was removed does not count as ready', async (context) => {
  const port = await freePorts(6);
  const args = [`--base-port=${port}`, `--data-dir=${scratch(context)}`];
  const first = new Dev([...args, ...quick, '--strict-reconfig-check=false']);
  context.after(() => first.child.kill('SIGKILL'));
  await first.until(/members serve/);
  await using etcd = connect(`http://127.0.0.1:${port + 2}`, { requestTimeoutMs: timeoutMs });
  first.type('stop 1');
  await first.until(/m1 stopped/);
  for (const { id, name } of await etcd.cluster.members()) if (name === 'm1') await etcd.cluster.remove(id);
  first.type('quit');
  await first.closed;

  const dev = new Dev([...args, ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/^(?=.*m1 exited)(?=.*m2 │ [^\n]*ready to serve)(?=.*m3 │ [^\n]*ready to serve)/s);
  dev.type('status');
  await dev.until(/m3 +running/);
  dev.type('quit');
  equal((await dev.closed)[0], 0);
  doesNotMatch(dev.output, /members serve/);
});

test('the demo and the login do not depend on the log level', { timeout: timeoutMs }, async (context) => {
  const port = await freePorts(2);
  const dev = new Dev([`--base-port=${port}`, '--members=1', '--demo', '--auth', '--logs=error', ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/members serve/);
  await using root = connect(`http://127.0.0.1:${port}`, { auth: { user: 'root', password: 'root' } });
  ok(await root.get('config/features', { timeoutMs }));
  dev.type('quit');
  await dev.closed;
});

test('in the demo, a killed member stays down after stop', async (context) => {
  const dev = new Dev([`--base-port=${await freePorts(4)}`, '--members=2', '--demo', ...quick]);
  context.after(() => dev.child.kill('SIGKILL'));
  await dev.until(/members serve/);
  for (const line of ['kill 2', 'stop 2', 'kill 1']) dev.type(line);
  equal(await dev.until(/── (m\d) started/), 'm1');
  dev.type('quit');
  await dev.closed;
});

test('after quit or Ctrl-C, no member and no directory is left', async () => {
  for (const leave of [(dev: Dev) => dev.type('quit'), (dev: Dev) => dev.child.kill('SIGINT')]) {
    const dev = new Dev([`--base-port=${await freePorts(2)}`, '--members', '1', ...quick]);
    const dir = await dev.until(/data in (\S+), removed on exit/);
    await dev.until(/all 1 members serve/);
    ok(existsSync(dir));
    leave(dev);
    equal((await dev.closed)[0], 0);
    equal(existsSync(dir), false);
  }
});

test('the arguments are parsed', () => {
  const read = parseDevArguments([
    '--members=5',
    '--base-port',
    '4000',
    '--tls',
    '--auth',
    '--logs=warn',
    '--',
    '--snapshot-count=10',
  ]);
  const options = {
    members: 5,
    basePort: 4000,
    dataDir: undefined,
    tls: true,
    auth: true,
    demo: false,
    logs: 'warn',
    serverFlags: ['--snapshot-count=10'],
  };
  deepEqual(read, { kind: 'run', options });
  equal(parseDevArguments(['-h']).kind, 'help');
  for (const wrong of ['--members=0', '--members=x', '--base-port=65535', '--logs=loud', '--what', 'up', '--members']) {
    equal(parseDevArguments([wrong]).kind, 'invalid', wrong);
  }
});

test('a log line is formatted', () => {
  const line =
    '{"level":"warn","ts":"2026-11-21T15:23:31.497123Z","logger":"raft","caller":"a.js:1","msg":"a\\u001b[2Jb","id":12345678901234567890,"urls":["x","y"]}';
  const plain = { color: false, columns: Number.POSITIVE_INFINITY };
  equal(
    memberLine('m2', 1, line, plain),
    'm2 │ 15:23:31.497 warn  raft: a\\x1b[2Jb  id=12345678901234567890  urls=x,y',
  );
  equal(memberLine('m2', 1, line, { color: false, columns: 24 }), 'm2 │ 15:23:31.497 warn …');
  equal(memberLine('m2', 1, 'no json', plain), 'm2 │ no json');
  ok(memberLine('m2', 1, line, { ...plain, color: true }).startsWith('\x1b[35mm2 │ \x1b[39m'));
  equal(isNotable('{"level":"info","msg":"raft.node: 1 elected leader 2 at term 3"}'), true);
  equal(isNotable('{"level":"info","msg":"opened backend db"}'), false);
  equal(isNotable('{"level":"error","msg":"whatever"}'), true);
});
