// @ts-check
/**
 * Runs etcd's own robustness suite against the server with failpoints. Arguments go to Go's test program:
 *
 *     node tests/chaos/failpoints/robustness.js                                       every scenario once
 *     node tests/chaos/failpoints/robustness.js -test.run=Exploratory -test.count=5   only the random ones, five times
 *
 * No scenario damages a file, so a repair fails the run: it would hide what a crash has broken.
 *
 * The suite is built from Go's module proxy, in `tmp/robustness`. Reports of failed scenarios are kept there.
 */
import { ok } from 'node:assert/strict';
import { copyFileSync, createReadStream, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { reportsDamage } from '../../harness/damage-reports.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf, goProgram, root } from '../../harness/programs.js';

const suite = { module: 'go.etcd.io/etcd/tests/v3', version: 'v3.7.4' };
const timeoutMs = 24 * 3600_000;
/** After a failed scenario, the suite's checker can take all of the machine's memory. */
const memoryBytesMax = 8 * 2 ** 30;
const dir = join(root, 'tmp', 'robustness');
const bin = join(dir, 'bin');
const program = join(dir, 'robustness.test');

/** @param {...string} args */
const go = (...args) =>
  outputOf(['go', ...args], { cwd: dir, env: { CGO_ENABLED: '0', GOWORK: 'off', GOFLAGS: '-mod=mod' } });

/**
 * The suite's peer proxy puts each failed dial into a channel of 16 that nobody reads, and accepts no connection once it
 * is full. A member that took two seconds to restart would stay unreachable for good.
 */
async function patchProxy() {
  const [module, copy] = ['go.etcd.io/etcd/pkg/v3', join(dir, 'pkg')];
  await go('mod', 'download', module);
  const original = (await go('list', '-m', '-f', '{{.Dir}}', module)).trim();
  rmSync(copy, { recursive: true, force: true });
  await outputOf(['cp', '-R', original, copy]);
  await outputOf(['chmod', '-R', 'u+w', copy]);
  const file = join(copy, 'proxy', 'server.go');
  const [text, channel] = [readFileSync(file, 'utf8'), 'chan error, 16'];
  ok(text.includes(channel), `${file} has changed`);
  writeFileSync(file, text.replace(channel, 'chan error, 1<<16'));
  await go('mod', 'edit', `-replace=${module}=${copy}`);
}

rmSync(bin, { recursive: true, force: true });
mkdirSync(bin, { recursive: true });
// With the versions of `tests/go`, most packages are in Go's build cache already.
for (const name of ['go.mod', 'go.sum']) copyFileSync(join(root, 'tests', 'go', name), join(dir, name));
await go('get', `${suite.module}@${suite.version}`);
await patchProxy();
await go('test', '-vet=off', '-c', '-o', program, `${suite.module}/robustness`);
const source = (await go('list', '-m', '-f', '{{.Dir}}', suite.module)).trim();
// The suite passes hardly any variable on to its members.
const server = commandOf('quorate-failpoints').map((word) => `'${word.replaceAll("'", "'\\''")}'`);
writeFileSync(join(bin, 'etcd'), `#!/bin/sh\nTRIM_LOG_AS_ETCD=1 exec ${server.join(' ')} "$@"\n`, { mode: 0o755 });
for (const name of ['etcdctl', 'etcdutl']) symlinkSync(goProgram(name), join(bin, name));

const args = [`-bin-dir=${bin}`, '-test.v', '-test.timeout=0', ...process.argv.slice(2)];
// With EXPECT_DEBUG, the suite also prints the members' logs.
const env = { RESULTS_DIR: join(dir, 'results'), EXPECT_DEBUG: 'true' };
const logFile = join(dir, 'output.log');
rmSync(logFile, { force: true });
console.log(`the output goes to ${logFile}`);
// The suite finds its certificates relative to its sources.
const { code } = await run(['prlimit', `--data=${memoryBytesMax}`, program, ...args], {
  cwd: join(source, 'robustness'),
  env,
  logFile,
  timeoutMs,
});

const problems = code === 0 ? [] : [`the suite exited with ${code}`];
let hasMemberLogs = false;
for await (const line of createInterface({ input: createReadStream(logFile) })) {
  if (/^ *--- (PASS|FAIL|SKIP)/.test(line)) console.log(line);
  if (/^ *--- SKIP/.test(line)) problems.push('a scenario was skipped');
  if (reportsDamage(line)) problems.push(`a member found damage: ${line}`);
  hasMemberLogs ||= line.includes('"msg":"ready to serve client requests"');
}
if (!hasMemberLogs) problems.push('no member has logged its start, so nothing was judged');
for (const problem of problems) console.log(problem);
process.exit(problems.length === 0 ? 0 : 1);
