// @ts-check
/** What a release is built for, and the Node that it contains. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.js';
import { ReleaseError } from './commands.js';

/**
 * @typedef {object} Target
 * @property {string} arch The name in Debian and in images.
 * @property {string} rpmArch The name in RPM packages.
 * @property {string} cpu The name in Node and npm.
 * @property {string} triplet The folder of its libraries.
 * @property {string} emulator
 * @property {string} nodeIntegrity What `npm view node-linux-CPU@VERSION dist.integrity` prints.
 */

/** The current LTS. After a change, update both `nodeIntegrity`, and check the requirements in `docs/how-to/install.md`. */
export const nodeVersion = '26.15.1';

/** @type {readonly Target[]} */
export const targets = [
  {
    arch: 'amd64',
    rpmArch: 'x86_64',
    cpu: 'x64',
    triplet: 'x86_64-linux-gnu',
    emulator: 'qemu-x86_64-static',
    nodeIntegrity: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  },
  {
    arch: 'arm64',
    rpmArch: 'aarch64',
    cpu: 'arm64',
    triplet: 'aarch64-linux-gnu',
    emulator: 'qemu-aarch64-static',
    nodeIntegrity: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
  },
];

/** @type {{ version: string, description: string, license: string, dependencies: Record<string, string> }} */
export const project = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
export const { version } = project;

/** Downloads and executables are kept here between runs. */
export const cacheFolder = join(root, 'tmp', 'release');

export const programNames = ['quorate', 'quoratectl', 'quorateutl'];
export const etcdNames = ['etcd', 'etcdctl', 'etcdutl'];
/** Where the Debian package and the image have the files of the archive. */
export const systemFolder = '/usr/lib/quorate';

/** @returns {Target} */
export function hostTarget() {
  const target = targets.find(({ cpu }) => cpu === process.arch);
  if (target === undefined) throw new ReleaseError(`a release cannot be built on ${process.arch}`);
  return target;
}
