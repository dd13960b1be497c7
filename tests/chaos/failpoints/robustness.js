// @ts-check
/**
 * Runs etcd's own robustness suite against the server with failpoints. Arguments go to Go's test program:
 *
 *     node tests/chaos/failpoints/robustness.js                                     the scenarios of etcd's past bugs
 *     node tests/chaos/failpoints/robustness.js -test.run=Exploratory -test.count=5   random failpoints and settings
 *
 * The suite is built from Go's module proxy, in `tmp/robustness`. Reports of failed scenarios are kept there.
 */
import { copyFileSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf, run } from '../../harness/processes.js';
import { goProgram, root } from '../../harness/programs.js';

const suite = { module: 'go.etcd.io/etcd/tests/v3', version: 'v3.7.4' };
const timeoutMs = 24 * 3600_000;
const dir = join(root, 'tmp', 'robustness');
const bin = join(dir, 'bin');
const program = join(dir, 'robustness.test');

/** @param {...string} args */
const go = (...args) =>
  outputOf(['go', ...args], { cwd: dir, env: { CGO_ENABLED: '0', GOWORK: 'off', GOFLAGS: '-mod=mod' } });

rmSync(bin, { recursive: true, force: true });
mkdirSync(bin, { recursive: true });
// With the versions of `tests/go`, most packages are in Go's build cache already.
for (const name of ['go.mod', 'go.sum']) copyFileSync(join(root, 'tests', 'go', name), join(dir, name));
await go('get', `${suite.module}@${suite.version}`);
await go('test', '-vet=off', '-c', '-o', program, `${suite.module}/robustness`);
const source = (await go('list', '-m', '-f', '{{.Dir}}', suite.module)).trim();
symlinkSync(join(root, 'tests', 'chaos', 'failpoints', 'quorate.js'), join(bin, 'etcd'));
for (const name of ['etcdctl', 'etcdutl']) symlinkSync(goProgram(name), join(bin, name));

const args = [`-bin-dir=${bin}`, '-test.v', '-test.timeout=0', '-test.run=Regression', ...process.argv.slice(2)];
// The suite's "blackhole" drops only a follower's responses, and only until its streams time out after 5 s. The follower
// falls behind if the leader's window fills before that. With the usual 512 messages, a slow machine misses the chance.
const env = { RESULTS_DIR: join(dir, 'results'), RAFT_INFLIGHT_MESSAGES: '64' };
// The suite finds its certificates relative to its sources.
const { code } = await run([program, ...args], { cwd: join(source, 'robustness'), env, echo: true, timeoutMs });
process.exit(code === 0 ? 0 : 1);
