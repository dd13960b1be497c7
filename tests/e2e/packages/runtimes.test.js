// Proves: the installed package works on Node, Bun and Deno, and none of them prints a warning.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { valuesFolderOf } from '../../../dist/disk/data-dir/layout.js';
import { readCatalog } from '../../../dist/disk/values/stopped-catalog.js';
import { freePorts } from '../../../dist/net/fixtures/free-ports.js';
import { selfSigned } from '../../../dist/net/tls/certificate.js';
import { seededPart } from '../../../tools/test/seeded-part.ts';
import { freePort, startMember } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { fillCompressed } from '../../harness/stored-state.js';
import { waitFor } from '../../harness/wait.js';
import { env, newProject, npmInstall, pack } from './project.js';
import { runtimes } from './tools.js';

const file = { after };
const cwd = newProject(file, await pack(file));
before(() => outputOf(npmInstall, { cwd, env }));

/** Node then also warns of what it will deprecate, and of deprecated calls inside `node_modules`. */
const options = { cwd, env: { ...env, NODE_PENDING_DEPRECATION: '1', DENO_NO_UPDATE_CHECK: '1' } };

function certificates() {
  const validity = { notBefore: new Date(Date.now() - 86_400_000), notAfter: new Date(Date.now() + 86_400_000) };
  const [ours, other] = ['ours', 'other'].map((commonName) => selfSigned({ commonName, isCa: true, ...validity }));
  const issuedBy = (authority) => {
    const { cert, key } = authority.issue({ commonName: 'a', hosts: ['127.0.0.1'], ...validity });
    return { cert, key, ca: ours.cert };
  };
  const clients = {
    anonymous: { tls: { ca: ours.cert } },
    stranger: { tls: issuedBy(other) },
    distrustful: { tls: { ...issuedBy(ours), ca: other.cert } },
    misdirected: { tls: issuedBy(ours), serverName: 'other.test' },
    known: { tls: issuedBy(ours) },
  };
  return JSON.stringify({ server: issuedBy(ours), clients });
}

for (const [name, runtime] of seededPart(Object.entries(runtimes))) {
  const program = (program, ...args) => [
    ...runtime(),
    join(cwd, 'node_modules', 'quorate', 'bin', `${program}.js`),
    ...args,
  ];

  describe(name, () => {
    test(`${name}: members, clients, recipes and the testing kit`, async () => {
      equal(await quietly([...runtime(), 'all.mjs']), 'ok\n');
    });

    test(`${name}: certificates are checked on both sides`, async () => {
      const refused = ['anonymous', 'stranger', 'distrustful', 'misdirected'].map((client) => `${client} refused\n`);
      equal(await quietly([...runtime(), 'certificates.mjs', certificates()]), `${refused.join('')}known served\n`);
    });

    test(`${name}: require gives the same classes as import`, async () => {
      equal(await quietly([...runtime(), 'required.cjs']), 'ok\n');
    });

    test(`${name}: many locks, watches and signals at once`, async () => {
      equal(await quietly([...runtime(), 'crowd.mjs']), 'ok\n');
    });

    test(`${name}: the programs`, async (t) => {
      const dir = tempDir(t);
      const [port, peerPort, proxyPort, gatewayPort] = [
        await freePort(),
        await freePort(),
        await freePort(),
        await freePort(),
      ];
      const url = `http://127.0.0.1:${port}`;
      const settings = {
        'data-dir': join(dir, 'data'),
        'listen-client-urls': url,
        'advertise-client-urls': url,
        'listen-peer-urls': `http://127.0.0.1:${peerPort}`,
        'enable-v2': true,
      };
      const config = join(dir, 'member.yaml');
      writeFileSync(
        config,
        Object.entries(settings)
          .map(([key, value]) => `${key}: ${value}\n`)
          .join(''),
      );
      const proxy = (kind, own) =>
        program('quorate', kind, 'start', `--listen-addr=127.0.0.1:${own}`, `--endpoints=127.0.0.1:${port}`);
      const servers = [
        await start(t, program('quorate', `--config-file=${config}`), port),
        await start(t, proxy('grpc-proxy', proxyPort), proxyPort),
        await start(t, proxy('gateway', gatewayPort), gatewayPort),
      ];

      const ctl = (port, ...args) => program('quoratectl', `--endpoints=http://127.0.0.1:${port}`, ...args);
      const patient = '--command-timeout=2m';
      equal(await quietly(ctl(proxyPort, patient, 'put', 'a', 'b')), 'OK\n');
      equal(await quietly(ctl(gatewayPort, patient, 'get', 'a')), 'a\nb\n');
      equal(await quietly(ctl(port, patient, 'user', 'add', 'ada:secret')), 'User ada created\n');
      equal(await quietly(ctl(port, patient, 'lock', 'a', 'echo', 'held')), 'held\n');
      equal(await quietly(ctl(port, '--total-timeout=2m', 'set', '/old', 'style'), { ETCDCTL_API: '2' }), 'style\n');
      const backup = join(dir, 'backup.db');
      await quietly(ctl(port, patient, 'snapshot', 'save', backup));
      await quietly(program('quorateutl', 'snapshot', 'restore', backup, `--data-dir=${join(dir, 'restored')}`));
      match(await pageOf(port, '/metrics', 60_000), /^process_resident_memory_bytes \d/m);
      match(await pageOf(port, '/ui/', 60_000), /<script/);

      for (const server of servers.reverse()) await server.stop();
      deepEqual(
        servers.flatMap(({ stderr }) => otherThanLog(stderr)),
        [],
      );
    });

    test(`${name}: files with a dictionary that Node has written are read and written again`, async (t) => {
      const member = await startMember(t);
      await fillCompressed(member.url);
      await member.connect().delete('text/3');
      await member.connect().compact(10, { physical: true });
      await member.stop();
      const dir = member.dataDir;
      ok(readCatalog(valuesFolderOf(dir))[0].index.dictionaryBytes > 0);
      const hash = await outputOf(commandOf('quorateutl', 'hashkv', dir));
      match(await quietly(program('quorateutl', 'verify', '--data-dir', dir)), /no damage found/);
      equal((await quietly(program('quorateutl', 'hashkv', dir))).trim(), hash.trim());
      await quietly(program('quorateutl', 'defrag', '--data-dir', dir));
      match(await outputOf(commandOf('quorateutl', 'verify', '--data-dir', dir)), /no damage found/);
      equal(await outputOf(commandOf('quorateutl', 'hashkv', dir)), hash);
    });

    test(`${name}: quorate dev`, async (t) => {
      const port = await freePorts(6);
      const dev = await start(t, program('quorate', 'dev', '--members=3', `--base-port=${port}`), port);
      await dev.stop();
      deepEqual([dev.stderr, dev.stdout.match(/^.*(Warning|\(node:\d+\)).*$/gm)], ['', null]);
    });
  });
}

/** Returns the output of a program that succeeds, and that prints nothing but its own log to stderr. */
async function quietly(command, variables = {}) {
  const { code, stdout, stderr } = await run(command, {
    cwd,
    env: { ...options.env, ...variables },
    timeoutMs: 300_000,
  });
  ok(
    code === 0 && otherThanLog(stderr).length === 0,
    `${command.join(' ').slice(0, 400)} exited with ${code}:\n${stdout}${stderr}`,
  );
  return stdout;
}

function otherThanLog(stderr) {
  return stderr.split('\n').filter((line) => line !== '' && !/^\{"level":|^\d{4}-\d\d-\d\dT\S+\t/.test(line));
}

async function start(t, command, port) {
  const child = new TestProcess(command, { ...options, group: true });
  defer(t, () => child.stop());
  await waitFor(command.join(' '), async () => {
    ok(child.isRunning, `${command.join(' ')} has ended:\n${child.tail}`);
    return (await pageOf(port, '/health', 60_000)) !== undefined;
  });
  return child;
}
