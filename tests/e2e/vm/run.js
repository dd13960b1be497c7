// @ts-check
/**
 * `node tests/e2e/vm/run.js NAME [PATTERN]`: builds a release, and tests it in a virtual machine. It needs root. The test
 * runs in a network namespace of its own, which reaches no other machine. PATTERN selects tests by name.
 */
import { spawnSync } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { helmFolder, kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { goProgram } from '../../harness/programs.js';
import { buildRelease, debianEtcdPackages, releaseFolder } from '../../harness/release-artifacts.js';
import { guestImage } from '../../harness/vm/image.js';
import { lastReleasedPackage, upstreamUnit } from './inputs.js';

/** @type {Record<string, { go: string[], folders?: (() => string)[], more?: (() => unknown)[] }>} What needs the network. */
const needs = {
  systemd: { go: ['etcd', 'etcd-3.5'], more: [debianEtcdPackages, lastReleasedPackage, upstreamUnit] },
  kubeadm: { go: ['pause', 'etcd-3.5'], folders: [kubernetesPrograms] },
  chart: { go: ['pause', 'etcd'], folders: [kubernetesPrograms, helmFolder] },
  takeover: { go: ['pause', 'etcd', 'etcd-3.5'], folders: [kubernetesPrograms, helmFolder] },
  power: { go: [] },
  overloads: { go: ['turns'] },
};
const [name = '', pattern = '.'] = process.argv.slice(2);
const needed = needs[name];
if (needed === undefined || process.getuid?.() !== 0 || process.arch !== 'x64') {
  console.error(`usage, as root on x64: node tests/e2e/vm/run.js ${Object.keys(needs).join('|')} [PATTERN]`);
  process.exit(2);
}

const { go, folders = [], more = [] } = needed;
if (process.env.RELEASE === undefined) buildRelease(releaseFolder);
for (const prepare of [guestImage, ...more]) prepare();
for (const program of go) goProgram(program);
const env = {
  ...process.env,
  PATH: [...folders.map((folder) => folder()), process.env.PATH].join(':'),
  TEST_BUILT: go.join(),
  TEST_OUTER_NETWORK: readlinkSync('/proc/self/ns/net'),
  NO_PROXY: '*',
};
const file = fileURLToPath(new URL(`${name}.test.js`, import.meta.url));
const node = [process.execPath, '--test-reporter=spec', `--test-name-pattern=${pattern}`, file];
const { error, status } = spawnSync('unshare', ['--net', ...node], { stdio: 'inherit', env });
if (error !== undefined) throw error;
process.exitCode = status ?? 1;
