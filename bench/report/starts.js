// @ts-check
/** Measures what it costs to start the programs. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../../tests/harness/member.js';
import { pageOf } from '../../tests/harness/page.js';
import { TestProcess } from '../../tests/harness/processes.js';
import { defer, tempDir } from '../../tests/harness/scope.js';
import { waitFor } from '../../tests/harness/wait.js';
import { median } from '../load.js';
import { cpuMicrosOf, memoryOf, statMicrosOf } from './processes.js';

/** @import { Command } from '../../tests/harness/programs.js' */
/** @import { Scope } from '../../tests/harness/scope.js' */
/** @import { Figures, System } from './measure.js' */

const restarts = 5;
const versionRuns = 50;
/** Node reads the certificates that this variable names at every start, and Go does not. */
const env = { NODE_EXTRA_CA_CERTS: undefined };

/** @type {(scope: Scope, system: System, kind: 'restart' | 'version') => Promise<Figures>} */
export async function measureStart(scope, { name, program }, kind) {
  if (program === undefined) throw new Error(`${name} has no program to start`);
  return kind === 'restart' ? restart(scope, program('etcd')) : version(program('etcdctl'));
}

/** @type {(scope: Scope, server: Command) => Promise<Figures>} */
async function restart(scope, server) {
  const port = await freePort();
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
    // This includes work that a member leaves until just after it serves.
    await sleep(500);
    if (i > 0) samples.push({ cpuMicros: cpuMicrosOf([member]), ...memoryOf([member]) });
    await member.stop();
  }
  const cpuMicros = median(samples.map((sample) => sample.cpuMicros));
  return { ...samples.at(-1), cpuMicros };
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
