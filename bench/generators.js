/**
 * Runs the load generators: one on Go's clientv3, one on Quorate's own client, and one for the JSON gateway. All take the
 * same flags and print one line of JSON.
 */
import { spawn } from 'node:child_process';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../tests/harness/programs.js';

const here = dirname(fileURLToPath(import.meta.url));

const nodeGenerators = {
  own: [process.execPath, '--max-semi-space-size=32', join(here, 'load', 'main.js')],
  json: [process.execPath, '--max-semi-space-size=32', join(here, 'load', 'json.js')],
};

/**
 * A load with a fixed `total` has no time limit of its own, so it is killed after this time in case the server hangs.
 */
const patienceMs = 300_000;

/** Builds the Go programs ahead of time, so that no measurement includes a build. */
export function buildGo() {
  for (const name of ['etcd', 'load']) goProgram(name);
}

/**
 * Runs one load against a server from `startServer` or a whole cluster, and returns the generator's figures. Rejects if
 * any operation failed.
 */
export function generate(generator, server, load) {
  return startGenerator(generator, server, load).result;
}

/**
 * Like `generate`, but the load can be ended early with `stop`. Only our own generator then reports what it has counted
 * so far. `kill` ends it without figures.
 */
export function startGenerator(generator, server, load) {
  const flags = { endpoint: server.endpoint, pid: server.pid, ...load };
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  const [command, ...args] = generator === 'go' ? [goProgram('load')] : nodeGenerators[generator];
  const child = spawn(command, [...args, ...words], {
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: patienceMs,
    killSignal: 'SIGKILL',
  });
  return { result: resultOf(child, load), stop: () => child.kill('SIGTERM'), kill: () => child.kill('SIGKILL') };
}

function resultOf(child, { work }) {
  let output = '';
  let complaint = '';
  child.stdout.on('data', (chunk) => {
    output += chunk;
  });
  child.stderr.on('data', (chunk) => {
    complaint = (complaint + chunk).slice(-1000);
  });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code, signal) => {
      if (code !== 0) return reject(new Error(`${work}: the generator exited with ${code ?? signal}: ${complaint}`));
      const result = JSON.parse(output);
      if (result.errors > 0) return reject(new Error(`${work}: ${result.errors} operations failed: ${complaint}`));
      resolve(result);
    });
  });
}
