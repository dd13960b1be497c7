// @ts-check
/**
 * Runs a command in another root file system, as a container runtime would: with its own mounts, user and variables.
 * It uses namespaces and chroot, so it needs no daemon and creates no control group.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** @import { Command } from '../../harness/programs.js' */

/**
 * @typedef {object} Sandbox
 * @property {string} root Missing mount points are created in it.
 * @property {Record<string, string>} [env] The only variables.
 * @property {string} [cwd]
 * @property {string} [user] `UID:GID`. By default root.
 * @property {boolean} [readOnly]
 * @property {readonly { from: string, to: string, readOnly?: boolean }[]} [mounts]
 * @property {boolean} [sharesProcesses] Otherwise the command is process 1, and a child of the returned command.
 */

const quoted = (/** @type {readonly string[]} */ ...words) =>
  words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
const pathOf = (/** @type {string} */ name) =>
  execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim();
const unshare = pathOf('unshare');
const nsenter = pathOf('nsenter');

/** @param {Sandbox} sandbox */
function identity({ env = {}, user }) {
  const [uid, gid] = user?.split(':') ?? [];
  return {
    variables: Object.entries(env).map(([name, value]) => `${name}=${value}`),
    ids: user === undefined ? [] : [`--setuid=${uid}`, `--setgid=${gid}`],
  };
}

/**
 * @param {Sandbox} sandbox
 * @param {readonly string[]} args
 * @returns {Command}
 */
export function sandboxed(sandbox, args) {
  const { root, cwd = '/', readOnly, mounts = [], sharesProcesses } = sandbox;
  const devices = ['null', 'urandom'].map((name) => ({ from: `/dev/${name}`, to: `/dev/${name}`, readOnly: false }));
  const lines = [quoted('mount', '--bind', root, root)];
  for (const mount of [...devices, ...mounts]) {
    const place = join(root, mount.to);
    const isFolder = statSync(mount.from).isDirectory();
    mkdirSync(isFolder ? place : dirname(place), { recursive: true });
    if (!existsSync(place)) writeFileSync(place, '');
    lines.push(quoted('mount', '--bind', ...(mount.readOnly ? ['--read-only'] : []), mount.from, place));
  }
  lines.push(quoted('mount', ...(sharesProcesses ? ['--rbind', '/proc'] : ['-t', 'proc', 'proc']), join(root, 'proc')));
  if (readOnly) lines.push(quoted('mount', '-o', 'remount,bind,ro', root));
  const { variables, ids } = identity(sandbox);
  lines.push(
    `exec ${quoted('env', '-i', ...variables, unshare, `--root=${root}`, `--wd=${cwd}`, ...ids, '--', ...args)}`,
  );
  return [unshare, '--mount', ...(sharesProcesses ? [] : ['--pid', '--kill-child']), 'sh', '-ec', lines.join('\n')];
}

/**
 * Runs another command next to a process of a sandbox, like `docker exec`.
 *
 * @param {Sandbox} sandbox
 * @param {number} pid
 * @param {readonly string[]} args
 * @returns {Command}
 */
export function beside(sandbox, pid, args) {
  const { variables, ids } = identity(sandbox);
  const namespaces = ['--mount', '--pid', '--net', '--root', '--wd'];
  return ['env', '-i', ...variables, nsenter, `--target=${pid}`, ...namespaces, ...ids, '--', ...args];
}
