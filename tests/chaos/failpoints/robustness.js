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
import { createReadStream, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { reportsDamage } from '../../harness/damage-reports.js';
import { compileEtcdSuite, execLine } from '../../harness/etcd-tests.js';
import { run } from '../../harness/processes.js';
import { commandOf, goProgram, root } from '../../harness/programs.js';

const timeoutMs = 24 * 3600_000;
/** After a failed scenario, the suite's checker can take all of the machine's memory. */
const memoryBytesMax = 8 * 2 ** 30;
const dir = join(root, 'tmp', 'robustness');
const bin = join(dir, 'bin');

rmSync(bin, { recursive: true, force: true });
mkdirSync(bin, { recursive: true });
const { program, cwd } = await compileEtcdSuite('robustness', dir);
const server = execLine(commandOf('quorate-failpoints'));
writeFileSync(join(bin, 'etcd'), `#!/bin/sh\nTRIM_LOG_AS_ETCD=1 DROP_POSTED_ACKS=1 ${server}\n`, { mode: 0o755 });
for (const name of ['etcdctl', 'etcdutl']) symlinkSync(goProgram(name), join(bin, name));

const args = [`-bin-dir=${bin}`, '-test.v', '-test.timeout=0', ...process.argv.slice(2)];
// With EXPECT_DEBUG, the suite also prints the members' logs.
const env = { RESULTS_DIR: join(dir, 'results'), EXPECT_DEBUG: 'true' };
const logFile = join(dir, 'output.log');
rmSync(logFile, { force: true });
console.log(`the output goes to ${logFile}`);
const { code } = await run(['prlimit', `--data=${memoryBytesMax}`, program, ...args], {
  cwd,
  env,
  logFile,
  timeoutMs,
});

const problems = code === 0 ? [] : [`the suite exited with ${code}`];
let hasMemberLogs = false;
for await (const line of createInterface({ input: createReadStream(logFile) })) {
  if (/^ *--- (PASS|FAIL|SKIP)|Requiring minimal/.test(line)) console.log(line);
  if (/^ *--- SKIP/.test(line)) problems.push('a scenario was skipped');
  if (reportsDamage(line)) problems.push(`a member found damage: ${line}`);
  hasMemberLogs ||= line.includes('"msg":"ready to serve client requests"');
}
if (!hasMemberLogs) problems.push('no member has logged its start, so nothing was judged');
for (const problem of problems) console.log(problem);
process.exit(problems.length === 0 ? 0 : 1);
