// @ts-check
/**
 * Runs the tests of this folder, each file in network and mount namespaces of its own. There it can have port 53, and
 * its own `/etc/hosts`, and it reaches no other machine. Arguments are passed on to Node: `--test-name-pattern=NO_PROXY`.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { goProgram } from '../../harness/programs.js';

// Go may need the network for its modules.
for (const name of ['etcd', 'etcdctl']) goProgram(name);

for (const name of ['names', 'listeners', 'proxies']) {
  const file = fileURLToPath(new URL(`${name}.test.js`, import.meta.url));
  const node = [process.execPath, '--test', '--test-reporter=spec', ...process.argv.slice(2), file];
  const { status } = spawnSync('unshare', ['--map-root-user', '--net', '--mount', ...node], { stdio: 'inherit' });
  if (status !== 0) process.exitCode = 1;
}
