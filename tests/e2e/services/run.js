/**
 * `node tests/e2e/services/run.js [--rounds N]`: tests the recipes for services, messages, tasks and schedules on a Go etcd
 * and on Quorate.
 *
 * Programs in Go and ours find the same instances of a service. A hundred clients watch a thousand instances. Workers and
 * members are killed and paused. And the recipes' own tests run against a Go etcd.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { freePort, startServer } from '../../../bench/servers.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { Verdict } from '../../harness/verdict.js';
import { crowd } from './crowd.js';
import { storm } from './storm.js';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } });
const ownFolders = ['fleet', 'messages', 'schedules', 'services', 'tasks'].map((folder) => join('recipes', folder));
const here = fileURLToPath(new URL('.', import.meta.url));
const work = mkdtempSync(join(tmpdir(), 'quorate-services-'));

function run(command, args, cwd) {
  const { status } = spawnSync(command, args, { cwd, stdio: 'inherit' });
  if (status !== 0) process.exit(1);
}

if (!existsSync(join(here, 'node_modules'))) run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], here);
const { naming } = await import('./naming.js');

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const port = await freePort();
  const options = { dir: join(work, kind), port, peerPort: await freePort() };
  const server = await startServer(kind, options);
  verdict.add(`one registry for Go and Node, on ${kind}`, await naming(goProgram('cluster/naming'), port));
  verdict.add(`a thousand instances and a hundred clients, on ${kind}`, await crowd(server));
  await server.stop();
  const problems = await storm(kind, { dir: work, rounds: Number(values.rounds) });
  verdict.add(`nothing is lost while processes and members fail, on ${kind}`, problems);
}
verdict.add("the recipes' own tests with a Go etcd", await ownTests(ownFolders, { TESTED_ETCD: goProgram('etcd') }));
rmSync(work, { recursive: true, force: true });
verdict.end('services');
