// @ts-check
/** etcd's own test suites, compiled from their Go module. None of their code is kept in this repository. */
import { ok } from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf } from './processes.js';
import { root } from './programs.js';

/** @import { Command } from './programs.js' */

const tests = { module: 'go.etcd.io/etcd/tests/v3', version: 'v3.7.4' };

/** @type {(dir: string, ...args: string[]) => Promise<string>} */
const go = (dir, ...args) =>
  outputOf(['go', ...args], {
    cwd: dir,
    env: { CGO_ENABLED: '0', GOWORK: 'off', GOFLAGS: '-mod=mod' },
    timeoutMs: 30 * 60_000,
  });

/**
 * Compiles a folder of the module into a test program in `dir`. The program must run in `cwd`, because it finds its
 * certificates relative to its sources.
 *
 * @param {string} suite
 * @param {string} dir
 * @returns {Promise<{ program: string, cwd: string }>}
 */
export async function compileEtcdSuite(suite, dir) {
  mkdirSync(dir, { recursive: true });
  // With the versions of `tests/go`, most packages are in Go's build cache already.
  for (const name of ['go.mod', 'go.sum']) copyFileSync(join(root, 'tests', 'go', name), join(dir, name));
  await go(dir, 'get', `${tests.module}@${tests.version}`);
  await patchProxy(dir);
  if (suite === 'robustness') {
    const folder = join(await editableCopy(dir, tests.module, 'tests'), suite);
    patchChecker(join(folder, 'validate'));
    patchMinimalTraffic(join(folder, 'traffic', 'traffic.go'));
  }
  const program = join(dir, `${suite}.test`);
  // The tag makes `common` start real programs instead of embedded servers.
  await go(dir, 'test', '-vet=off', '-tags=e2e', '-c', '-o', program, `${tests.module}/${suite}`);
  const source = (await go(dir, 'list', '-m', '-f', '{{.Dir}}', tests.module)).trim();
  return { program, cwd: join(source, suite) };
}

/**
 * Returns the folder of etcd's root module, in the version of `tests/go`.
 *
 * @param {string} dir As given to `compileEtcdSuite`.
 * @returns {Promise<string>}
 */
export async function etcdRootFolder(dir) {
  return JSON.parse(await go(dir, 'mod', 'download', '-json', 'go.etcd.io/etcd/v3')).Dir;
}

/**
 * Returns a line of a shell script that becomes `command`, with the script's arguments. The suites take only the paths
 * of programs, and pass hardly any variable on to them.
 *
 * @param {Command} command
 */
export function execLine(command) {
  return `exec ${command.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ')} "$@"`;
}

/**
 * The suites' peer proxy puts each failed dial into a channel of 16 that nobody reads, and accepts no connection once it
 * is full. A member that took two seconds to restart would stay unreachable for good.
 *
 * @param {string} dir
 */
async function patchProxy(dir) {
  const copy = await editableCopy(dir, 'go.etcd.io/etcd/pkg/v3', 'pkg');
  replaceIn(join(copy, 'proxy', 'server.go'), 'chan error, 16', 'chan error, 1<<16');
}

/**
 * The suite demands a rate of requests in a cluster's first second, which depends on the machine. A scenario must
 * instead have that many successful requests in all, so that an empty history still fails.
 *
 * @param {string} file
 */
function patchMinimalTraffic(file) {
  const check =
    'if float64(totalStats.Successes) < profile.KeyValue.MinimalQPS { t.Error("too few requests succeeded") }';
  replaceIn(file, 'if beforeFailpointStats.QPS() <', `${check}; $&`);
  replaceIn(file, 't.Errorf("Requiring minimal', 't.Logf("Requiring minimal');
}

/** @param {string} checker */
function patchChecker(checker) {
  copyFileSync(join(root, 'tests', 'chaos', 'failpoints', 'log_outcomes.go'), join(checker, 'log_outcomes.go'));
  const call = 'linearizableOperations = withOutcomesFromLog(linearizableOperations, persistedRequests)';
  replaceIn(join(checker, 'validate.go'), 'keys := model.ModelKeys', `${call}; $&`);
}

/**
 * Replaces a module with a copy in `dir`, and returns the copy's folder.
 *
 * @param {string} dir
 * @param {string} module
 * @param {string} name
 */
async function editableCopy(dir, module, name) {
  const copy = join(dir, name);
  await go(dir, 'mod', 'download', module);
  const original = (await go(dir, 'list', '-m', '-f', '{{.Dir}}', module)).trim();
  rmSync(copy, { recursive: true, force: true });
  await outputOf(['cp', '-R', original, copy]);
  await outputOf(['chmod', '-R', 'u+w', copy]);
  await go(dir, 'mod', 'edit', `-replace=${module}=${copy}`);
  return copy;
}

/**
 * @param {string} file
 * @param {string} found
 * @param {string} replacement
 */
function replaceIn(file, found, replacement) {
  const text = readFileSync(file, 'utf8');
  ok(text.includes(found), `${file} has changed`);
  writeFileSync(file, text.replace(found, replacement));
}
