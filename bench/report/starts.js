// @ts-check
/** Measures what it costs to start the programs. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../tests/harness/member.js';
import { pageOf } from '../../tests/harness/page.js';
import { outputOf, TestProcess } from '../../tests/harness/processes.js';
import { commandOf } from '../../tests/harness/programs.js';
import { defer, tempDir } from '../../tests/harness/scope.js';
import { waitFor } from '../../tests/harness/wait.js';
import { median } from '../load.js';
import { enableUsers, login } from './etcd.js';
import { cpuMicrosOf, memoryOf, statMicrosOf } from './processes.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { Figures, System } from './measure.js' */

const restarts = 5;
/** A measurement goes on for this long, to include work that a member leaves until just after it answers. */
const settleMs = 500;
const versionRuns = 50;
/** Node reads the certificates that this variable names at every start, and Go does not. */
const env = { NODE_EXTRA_CA_CERTS: undefined };

/** @type {(scope: Scope, system: System, kind: 'restart' | 'login' | 'version') => Promise<Figures>} */
export async function measureStart(scope, { name, program }, kind) {
  if (program === undefined) throw new Error(`${name} has no program to start`);
  return kind === 'version' ? version(program('etcdctl')) : restart(scope, program('etcd'), kind);
}

/** @type {(scope: Scope, server: Command, kind: 'restart' | 'login') => Promise<Figures>} */
async function restart(scope, server, kind) {
  const port = await freePort();
  const endpoint = `--endpoints=127.0.0.1:${port}`;
  const flags = [
    `--data-dir=${join(tempDir(scope), 'data')}`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--advertise-client-urls=http://127.0.0.1:${port}`,
    `--listen-peer-urls=http://127.0.0.1:${await freePort()}`,
  ];
  /** @type {(Figures & { cpuMicros: number })[]} */
  const samples = [];
  for (let i = 0; i <= restarts; i++) {
    const member = new TestProcess([...server, ...flags], { env });
    defer(scope, () => member.stop('SIGKILL'));
    await waitFor('a member that serves', () => member.tail.includes('serving client traffic'));
    await pageOf(port, '/health', 5000);
    await sleep(settleMs);
    if (i > 0) {
      const cpuMicros = kind === 'login' ? await loginMicros(member, endpoint) : cpuMicrosOf([member]);
      samples.push({ cpuMicros, ...memoryOf([member]) });
    } else if (kind === 'login') await enableUsers(endpoint);
    await member.stop();
  }
  const cpuMicros = median(samples.map((sample) => sample.cpuMicros));
  return { ...samples.at(-1), cpuMicros };
}

/** @type {(member: TestProcess, endpoint: string) => Promise<number>} */
async function loginMicros(member, endpoint) {
  const before = cpuMicrosOf([member]);
  await outputOf(commandOf('etcdctl', endpoint, `--user=${login}`, 'get', '/'));
  await sleep(settleMs);
  return cpuMicrosOf([member]) - before;
}

/** @type {(ctl: Command) => Figures} */
function version([program, ...args]) {
  const before = statMicrosOf('self', 'exitedChildren');
  for (let i = 0; i < versionRuns; i++) {
    const { status, stderr } = spawnSync(program, [...args, 'version'], { env: { ...process.env, ...env } });
    if (status !== 0) throw new Error(`${program} failed: ${stderr}`);
  }
  return { cpuMicros: (statMicrosOf('self', 'exitedChildren') - before) / versionRuns };
}
