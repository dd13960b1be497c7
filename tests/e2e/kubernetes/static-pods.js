// @ts-check
/**
 * Stands in for the kubelet of one node: runs the command of each manifest in `/etc/kubernetes/manifests`, and stops it
 * when the file changes or goes away. Our image runs in a read-only root with the pod's volumes. For other images, the
 * command runs on the node. Security contexts and resources have no effect.
 *
 * Unlike a kubelet, it does not restart a command that ends by itself. It exits, so that no crash goes unnoticed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { imageConfig, imageEnv } from '../../harness/release-artifacts.js';
import { sandboxed } from '../release/sandbox.js';

/** @param {string} name */
function manifestOf(name) {
  try {
    return readFileSync(`/etc/kubernetes/manifests/${name}.yaml`, 'utf8');
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'ENOENT') return '';
    throw error;
  }
}

/**
 * @param {{
 *   containers: [{ image: string, command: string[], volumeMounts: { name: string, mountPath: string }[] }],
 *   volumes: { name: string, hostPath: { path: string } }[],
 * }} pod
 */
function commandOf({ containers: [{ image, command, volumeMounts }], volumes }) {
  if (!image.includes('quorate')) return command;
  const mounts = volumes.flatMap(({ name, hostPath }) => {
    mkdirSync(hostPath.path, { recursive: true });
    return volumeMounts
      .filter((mount) => mount.name === name)
      .map(({ mountPath }) => ({ from: hostPath.path, to: mountPath }));
  });
  const { WorkingDir, User } = imageConfig();
  const settings = { env: imageEnv(), cwd: WorkingDir, ...(User && { user: User }) };
  return sandboxed({ root: '/var/image', readOnly: true, sharesProcesses: true, mounts, ...settings }, command);
}

/** @param {string} name */
async function supervise(name) {
  for (; ; await sleep(100)) {
    const manifest = manifestOf(name);
    if (manifest === '') continue;
    const [program = '', ...args] = commandOf(parse(manifest).spec);
    const log = openSync(`/var/log/${name}.log`, 'a');
    const child = spawn(program, args, { stdio: ['ignore', log, log] });
    closeSync(log);
    const exited = once(child, 'exit');
    while (manifestOf(name) === manifest) {
      const status = child.exitCode ?? child.signalCode;
      if (status !== null) throw new Error(`${name} ended by itself with ${status}`);
      await sleep(100);
    }
    // An API server waits a minute for its watchers, and has nothing to save.
    child.kill(name === 'etcd' ? 'SIGTERM' : 'SIGKILL');
    await exited;
  }
}

if (process.pid !== 1 || !existsSync('/etc/kubernetes')) throw new Error('only machine.js starts this');
console.log('started');
await Promise.all(['etcd', 'kube-apiserver'].map(supervise));
