// @ts-check
/**
 * Stands in for the kubelet of one node: runs the command of each manifest in `/etc/kubernetes/manifests`, and stops it
 * when the file changes or goes away. There are no containers, so users, volumes and resources have no effect.
 *
 * Unlike a kubelet, it does not restart a command that ends by itself. It exits, so that no crash goes unnoticed.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { root } from '../harness/programs.js';

/** @param {string} name */
function manifestOf(name) {
  try {
    return readFileSync(`/etc/kubernetes/manifests/${name}.yaml`, 'utf8');
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === 'ENOENT') return '';
    throw error;
  }
}

/** @param {string} name */
async function supervise(name) {
  for (; ; await sleep(100)) {
    const manifest = manifestOf(name);
    if (manifest === '') continue;
    /** @type {string[]} */
    const command = parse(manifest).spec.containers[0].command;
    // Our image has the package in /quorate.
    const [program = '', ...args] = command.map((word) => word.replace(/^\/quorate\//, () => join(root, '/')));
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
