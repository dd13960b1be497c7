// @ts-check
/**
 * `node tests/e2e/release/run.js [NAME...]`: builds a release, and tests it on systems without Node. It needs root. Each
 * test file runs in a network namespace of its own, which reaches no other machine.
 *
 * `emulated` runs only if it is named. It needs QEMU, and `RELEASE=dist/release` with both architectures.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { goProgram } from '../../harness/programs.js';
import { debianEtcdPackages, debianRoot, prepareRelease } from '../../harness/release-artifacts.js';

/** @type {Record<string, (() => unknown)[]>} The test files, and what they need from the network. */
const files = {
  archive: [debianRoot],
  copies: [debianRoot],
  package: [debianRoot, debianEtcdPackages],
  rpm: [debianRoot],
  image: [],
  kubeadm: [kubernetesPrograms, () => goProgram('etcd-3.5')],
  files: [],
  emulated: [],
};
const names =
  process.argv.length > 2 ? process.argv.slice(2) : Object.keys(files).filter((name) => name !== 'emulated');
if (!names.every((name) => name in files) || process.getuid?.() !== 0) {
  console.error(`usage, as root: node tests/e2e/release/run.js [${Object.keys(files).join('|')}]...`);
  process.exit(2);
}

prepareRelease();
for (const name of names) {
  for (const prepare of files[name] ?? []) prepare();
  const node = [process.execPath, '--test-reporter=spec', fileURLToPath(new URL(`${name}.test.js`, import.meta.url))];
  const { error, status } = spawnSync('unshare', ['--net', '--mount', ...node], { stdio: 'inherit' });
  if (error !== undefined) throw error;
  if (status !== 0) process.exitCode = 1;
}
