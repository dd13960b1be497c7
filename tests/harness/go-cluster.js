/** Builds the Go programs for the suites with real clusters, and runs one of them in a directory of its own. */
import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { follow } from './problems.js';
import { goProgram } from './programs.js';
import { shippedEnv } from './shipped.js';

const here = dirname(fileURLToPath(import.meta.url));
const script = join(here, '..', '..', 'bin', 'quorate.js');

/** Programs that are running. They are stopped when this process is. */
const running = new Set();
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    for (const child of running) child.kill(signal);
    process.exit(130);
  });
}

/** The problems found by each program that failed. */
const wrongs = [];

/** Builds the programs of a suite, and returns a directory for its files. */
export function buildSuite(name) {
  for (const program of ['etcd', `cluster/${name}`]) goProgram(program);
  return mkdtempSync(join(tmpdir(), `quorate-${name}-`));
}

/**
 * Runs a program and resolves to whether it succeeded. If it failed, the members' data and logs are kept. `say`
 * receives each line of its output.
 */
export async function play(work, name, dir, flags, say = console.log) {
  const child = spawn(
    goProgram(`cluster/${name}`),
    [`-etcd=${goProgram('etcd')}`, `-quorate=${script}`, `-dir=${join(work, dir)}`, ...flags],
    { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, ...shippedEnv() } },
  );
  running.add(child);
  const { code, problems } = await follow(child, say);
  running.delete(child);
  if (code === 0) {
    rmSync(join(work, dir), { recursive: true, force: true });
    return true;
  }
  console.log(`  data and logs are in ${join(work, dir)}`);
  wrongs.push(`${dir}:`, ...problems);
  return false;
}

/** Ends this process. Without failures it deletes all files and exits with 0. */
export function end(work, name, passed, failed) {
  if (failed === 0) rmSync(work, { recursive: true, force: true });
  else console.log(`\nwhat was wrong:\n${wrongs.join('\n')}\n`);
  console.log(`${name}: ${passed} passed, ${failed} failed`);
  process.exit(failed === 0 ? 0 : 1);
}
