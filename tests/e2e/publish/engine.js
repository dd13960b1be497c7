// @ts-check
/** A Docker Engine for one test file, with its own socket, data and control groups. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Scope } from '../../harness/scope.js' */

// Outside the namespaces, the engine would change this machine's firewall and mounts.
if (process.pid !== 2) throw new Error('start this with tests/e2e/publish/run.js');

export const docker = (/** @type {string[]} */ ...args) => outputOf(['docker', ...args]);

/**
 * Starts the engine, and points this process's `DOCKER_HOST` at it.
 *
 * @param {Scope} scope
 */
export async function startEngine(scope) {
  const dir = tempDir(scope);
  await outputOf(['ip', 'link', 'set', 'lo', 'up']);
  // If the engine had to enable forwarding itself, it would also block it on other bridges, such as that of the pods.
  writeFileSync('/proc/sys/net/ipv4/ip_forward', '1');
  await outputOf(['mount', '-t', 'tmpfs', 'run', '/run']);
  // The engine and containerd write here whatever their flags say.
  for (const path of ['/etc', '/opt']) await discardWrites(path);
  const group = basename(dir);
  const settings = { 'data-root': join(dir, 'data'), 'cgroup-parent': group };
  writeFileSync(join(dir, 'daemon.json'), JSON.stringify(settings));
  const host = `unix://${dir}/docker.sock`;
  process.env.DOCKER_HOST = host;
  const engine = new TestProcess(['dockerd', `--config-file=${dir}/daemon.json`, `--host=${host}`]);
  defer(scope, async () => {
    await engine.stop();
    await run(['find', '/sys/fs/cgroup', '-type', 'd', '-path', `*/${group}*`, '-delete']);
  });
  await waitFor('the Docker Engine', () => {
    if (!engine.isRunning) throw new Error(engine.tail);
    return engine.stderr.includes('API listen on');
  });
}

/** @param {string} path */
async function discardWrites(path) {
  const [upper, work] = [`/run/overlays${path}/upper`, `/run/overlays${path}/work`];
  for (const folder of [upper, work]) mkdirSync(folder, { recursive: true });
  await outputOf([
    'mount',
    '-t',
    'overlay',
    '-o',
    `lowerdir=${path},upperdir=${upper},workdir=${work}`,
    'overlay',
    path,
  ]);
}
