// @ts-check
/**
 * `node tests/e2e/helm/run.js [NAME] [PATTERN]`: tests the Helm chart and the manifests that are generated from it.
 * The tests run in a network namespace of their own, which reaches no other machine. PATTERN selects tests by name.
 * `KUBERNETES_VERSION` and `HELM_VERSION` choose other versions from conda-forge.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { helmFolder, kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { goProgram } from '../../harness/programs.js';
import { shippedNode } from '../../harness/shipped.js';

const all = ['chart', 'pods', 'rollouts', 'slow-api', 'takeover'];
const [only, pattern] = process.argv.slice(2);
if (only !== undefined && !all.includes(only)) {
  console.error(`usage: node tests/e2e/helm/run.js [${all.join('|')}] [PATTERN]`);
  process.exit(2);
}

// These may need the network.
const PATH = [helmFolder(), kubernetesPrograms(), process.env.PATH].join(':');
const etcds = only === 'chart' ? [] : ['etcd', 'etcd-3.5', 'etcd-3.6'];
for (const name of etcds) goProgram(name);
shippedNode();

for (const name of only === undefined ? all : [only]) {
  const options = ['--test-reporter=spec', ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`])];
  const node = [process.execPath, ...options, fileURLToPath(new URL(`${name}.test.js`, import.meta.url))];
  const env = { ...process.env, PATH, TEST_BUILT: etcds.join() };
  const { error, status } = spawnSync('unshare', ['--map-root-user', '--net', ...node], { stdio: 'inherit', env });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
}
