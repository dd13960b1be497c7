// Proves: the commands of the tour, in English and in Chinese, and of the first cluster print what the page shows. Those of
// the tutorial on TLS and users set up a cluster that enforces its permissions, and that the guides' scrape job and
// call of the status API reach. They are pasted into bash and zsh, and only the ports are changed.
import { doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parse } from 'yaml';
import { shellWord } from '../../../dist/base/text/shell-word.js';
import { freePorts } from '../../../dist/net/fixtures/free-ports.js';
import { blocksOf, sessionOf } from '../../../tools/docs/code-blocks.js';
import { freePort, startMember } from '../../harness/member.js';
import { run, startProcess } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { pasted, shells } from '../../harness/shells.js';
import { waitFor } from '../../harness/wait.js';

/** A busy machine may need longer than the default for a command. */
const commandTimeout = { ETCDCTL_COMMAND_TIMEOUT: '1m' };
const leaseIn = (text) => /^lease (\w+) granted/.exec(text)?.[1];

/** Masks what differs between runs: IDs, ports and durations. */
const masked = (text) => text.trimEnd().replace(/[0-9a-f]{13,}|(localhost|127\.0\.0\.1):\d+|[\d.]+m?s$/gm, 'ANY');

/** Runs a command that the reader ends with Ctrl-C, until it has printed `lines` lines. */
async function interrupted(t, command, env, lines) {
  const child = startProcess(t, command, { env, group: true });
  await waitFor('the output', () => child.stdout.split('\n').length > lines);
  await child.stop();
  return child;
}

describe('the tour', { concurrency: true }, () => {
  const pages = ['docs/tutorials/tour.md', 'README.zh-CN.md'];
  for (const [page, name] of pages.flatMap((page) => shells.map((name) => [page, name]))) {
    test(`${page} in ${name}`, async (t) => {
      const { endpoint } = await startMember(t);
      const env = { ...commandTimeout, ETCDCTL_ENDPOINTS: endpoint };
      const setup = `quoratectl() { ${commandOf('quoratectl').map(shellWord).join(' ')} "$@" 2>&1; }`;
      const steps = blocksOf(page).flatMap(({ code }) => sessionOf(code));
      ok(steps.length > 10);
      let lease;
      for (const { command, output } of steps) {
        const typed = command.replace('localhost:2379', endpoint).replace(/(?<=--lease=)\w+/, lease);
        const shell = pasted(name, `${setup}; ${typed}`);
        const shown = output.filter((line) => line !== '^C' && line !== '...');
        const { stdout } = output.includes('^C')
          ? await interrupted(t, shell, env, shown.length)
          : await run(shell, { env, group: true });
        lease = leaseIn(stdout) ?? lease;
        const printed = output[0] === '...' ? stdout.trimEnd().split('\n').slice(-shown.length).join('\n') : stdout;
        equal(masked(printed), masked(shown.join('\n')), command);
      }
    });
  }
});

test('the first cluster', async (t) => {
  const port = await freePorts(6);
  const [program, ...args] = commandOf('quorate', 'dev', `--base-port=${port}`);
  const dev = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(dev, 'close');
  defer(t, () => dev.kill() && closed);
  let output = '';
  dev.stdout.on('data', (chunk) => (output += chunk));
  const printed = (pattern) =>
    waitFor(
      () => `${pattern} in:\n${output}`,
      () => pattern.test(output),
    );
  const type = (line, pattern) => {
    output = '';
    dev.stdin.write(`${line}\n`);
    return printed(pattern);
  };

  const env = { ...commandTimeout, ETCDCTL_ENDPOINTS: [0, 2, 4].map((n) => `127.0.0.1:${port + n}`).join() };
  const steps = blocksOf('docs/tutorials/first-cluster.md')
    .flatMap(({ code }) => sessionOf(code))
    .filter(({ command }) => command.startsWith('quoratectl '));
  const runNext = async () => {
    const { command, output: shown } = steps.shift();
    const line = command.replace('quoratectl', commandOf('quoratectl').map(shellWord).join(' '));
    for (const shell of shells) {
      const { stdout } = await run(pasted(shell, line), { env, group: true });
      ok(stdout.startsWith(shown.filter((each) => each !== '...').join('\n')), `${command}:\n${stdout}`);
    }
  };
  await printed(/all 3 members serve/);
  await runNext();
  await type('kill leader', /killed.*became leader/s);
  await runNext();
  await runNext();
  await type('kill leader', /killed/);
  await runNext();
  await type('restart all', /became leader/);
  await runNext();
  equal(steps.length, 0);
  dev.stdin.write('quit\n');
  equal((await closed)[0], 0);
});

for (const shell of shells)
  test(`a cluster with TLS and users, in ${shell}`, async (t) => {
    const ports = new Map();
    for (let port = 2379; port <= 2384; port++) ports.set(String(port), await freePort());
    // In one pass, because a free port may contain the digits of another one of these.
    const codeOf = (page) =>
      blocksOf(page).map(({ code }) => code.replace(/\b23\d\d\b/g, (port) => ports.get(port) ?? port));
    const blocks = codeOf('docs/tutorials/secure-cluster.md');
    const blockWith = (page, words) => codeOf(`docs/how-to/${page}`).find((code) => code.includes(words));
    const [job] = parse(blockWith('monitoring.md', 'tls_config')).scrape_configs;
    const { ca_file: ca, cert_file: cert, key_file: key } = job.tls_config;
    const scrape = (target) =>
      `curl -s -o /dev/null -w 'metrics: %{http_code}\\n' --cacert ${ca} --cert ${cert} --key ${key} ${job.scheme}://${target}/metrics`;
    const guides = [
      blockWith('monitoring.md', 'issue prometheus'),
      ...job.static_configs[0].targets.map(scrape),
      blockWith('auth.md', '/quorate/'),
    ];
    const cwd = tempDir(t);
    symlinkSync(join(root, 'bin'), join(cwd, 'bin'));
    const stop = blocks.pop();
    const askPeerPort = (name) =>
      `curl -s -o /dev/null -w '${name}: %{http_code}\\n' --cacert certs/ca.crt --cert certs/${name}.crt --key certs/${name}.key https://127.0.0.1:${ports.get('2380')}/members`;
    const checks = ['as shop get other', ...['b', 'shop', 'root'].map(askPeerPort)];
    const script = ['set -e', ...blocks, 'set +e', ...checks, ...guides, stop, 'wait', 'echo stopped'].join('\n');
    const env = { ...commandTimeout, ETCD_ELECTION_TIMEOUT: '10000' };
    const child = startProcess(t, pasted(shell, script), { cwd, env, group: true });
    await waitFor(
      () => `the end of:\n${child.tail}`,
      () => child.stdout.endsWith('stopped\n'),
      240_000,
    );
    match(child.stdout, /OK\nshop\/apples\n12\nb: 200\nshop: 000\nroot: 000\n/);
    match(child.stdout, /(metrics: 200\n){3}\{.*"isRoot":true/s);
    match(child.stderr, /permission denied/);
    const untracked = await run(pasted(shell, 'git init --quiet && git status --porcelain --untracked-files=all'), {
      cwd,
    });
    match(untracked.stdout, /a\.log/);
    doesNotMatch(untracked.stdout, /certs/);
  });
