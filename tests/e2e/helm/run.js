// @ts-check
/**
 * `node tests/e2e/helm/run.js [chart|pods] [PATTERN]`: tests the Helm chart and the manifests that are generated from it.
 * The tests run in a network namespace of their own, which reaches no other machine. PATTERN selects tests by name.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { goProgram, root } from '../../harness/programs.js';
import { kubernetesPrograms } from '../kubernetes/programs.js';

const helmVersion = process.env.HELM_VERSION ?? '4.2.0';

/** Returns the folder that has `helm`, as conda-forge builds it. It is installed once, in `tmp/`. */
function helmFolder() {
  const prefix = join(root, 'tmp', 'conda', `kubernetes-helm-${helmVersion}`);
  if (existsSync(join(prefix, 'bin', 'helm'))) return join(prefix, 'bin');
  const args = ['create', '--yes', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge'];
  const { error, status, stderr } = spawnSync('micromamba', [...args, `kubernetes-helm=${helmVersion}`]);
  if (error !== undefined) throw new Error(`this needs micromamba on the PATH: ${error.message}`);
  if (status !== 0) throw new Error(`could not install Helm ${helmVersion}:\n${stderr}`);
  return join(prefix, 'bin');
}

const all = ['chart', 'pods'];
const [only, pattern] = process.argv.slice(2);
if (only !== undefined && !all.includes(only)) {
  console.error('usage: node tests/e2e/helm/run.js [chart|pods] [PATTERN]');
  process.exit(2);
}

// These may need the network.
const PATH = [helmFolder(), kubernetesPrograms(), process.env.PATH].join(':');
if (only !== 'chart') goProgram('etcd');

for (const name of only === undefined ? all : [only]) {
  const options = ['--test-reporter=spec', ...(pattern === undefined ? [] : [`--test-name-pattern=${pattern}`])];
  const node = [process.execPath, ...options, fileURLToPath(new URL(`${name}.test.js`, import.meta.url))];
  const env = { ...process.env, PATH };
  const { error, status } = spawnSync('unshare', ['--map-root-user', '--net', ...node], { stdio: 'inherit', env });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
}
