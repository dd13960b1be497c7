/**
 * `node tests/e2e/services/run.js [--rounds N]`: tests the recipes for services, messages, tasks and schedules on a Go etcd
 * and on Quorate.
 *
 * Programs in Go and ours find the same instances of a service. A hundred clients watch a thousand instances. Workers and
 * members are killed and paused. And the recipes' own tests run against a Go etcd.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { startMember } from '../../harness/member.js';
import { ownTests } from '../../harness/own-tests.js';
import { goProgram } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';
import { Verdict } from '../../harness/verdict.js';
import { crowd } from './crowd.js';
import { storm } from './storm.js';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } });
const ownFolders = ['fleet', 'messages', 'schedules', 'services', 'tasks'].map((folder) => join('recipes', folder));
const here = fileURLToPath(new URL('.', import.meta.url));

function run(command, args, cwd) {
  const { status } = spawnSync(command, args, { cwd, stdio: 'inherit' });
  if (status !== 0) process.exit(1);
}

if (!existsSync(join(here, 'node_modules'))) run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], here);
run('npx', ['tsc', '-p', here], join(here, '..', '..', '..'));
const { naming } = await import('./naming.js');

const verdict = new Verdict();
for (const kind of ['etcd', 'quorate']) {
  const server = await startMember(processScope, { program: kind });
  verdict.add(`one registry for Go and Node, on ${kind}`, await naming(goProgram('cluster/naming'), server.port));
  verdict.add(
    `a thousand instances and a hundred clients, on ${kind}`,
    await crowd({ port: server.port, pid: server.process.pid }),
  );
  await server.stop();
  const problems = await storm(kind, { rounds: Number(values.rounds) });
  verdict.add(`nothing is lost while processes and members fail, on ${kind}`, problems);
}
verdict.add("the recipes' own tests with a Go etcd", await ownTests(ownFolders, { TESTED_ETCD: goProgram('etcd') }));
verdict.end('services');
