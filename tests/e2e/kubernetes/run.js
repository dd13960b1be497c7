// @ts-check
/**
 * `node tests/e2e/kubernetes/run.js [memory]`: runs the test of `docs/how-to/kubernetes.md`, or measures a member's memory.
 * Both run in a network namespace of their own, which reaches no other machine.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { goProgram } from '../../harness/programs.js';
import { prepareRelease } from '../../harness/release-artifacts.js';

const [name = 'kubeadm'] = process.argv.slice(2);
if (!['kubeadm', 'memory'].includes(name)) {
  console.error('usage: node tests/e2e/kubernetes/run.js [memory]');
  process.exit(2);
}

// These may need the network.
goProgram('etcd-3.5');
kubernetesPrograms();
prepareRelease();

const node = [process.execPath, '--test-reporter=spec', fileURLToPath(new URL(`${name}.test.js`, import.meta.url))];
const { error, status } = spawnSync('unshare', ['--map-root-user', '--net', ...node], { stdio: 'inherit' });
if (error !== undefined) throw error;
process.exitCode = status ?? 1;
