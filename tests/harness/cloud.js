// @ts-check
/** Disks and links that are as slow as a cloud's. The disks need root, FUSE and loop devices. */
import { mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from './member.js';
import { outputOf, TestProcess } from './processes.js';
import { commandOf } from './programs.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Scope } from './scope.js' */

const diskBytes = 4 * 2 ** 30;

/**
 * Mounts an ext4 file system whose device takes `flushMs` for each flush, and returns its folder.
 *
 * @param {Scope} scope
 */
export async function slowDisk(scope, flushMs = 1) {
  const dir = tempDir(scope);
  const [image, device, mounted] = [join(dir, 'image'), join(dir, 'device'), join(dir, 'mounted')];
  for (const folder of [device, mounted]) mkdirSync(folder);
  writeFileSync(image, '');
  truncateSync(image, diskBytes);
  await outputOf(['mkfs.ext4', '-q', '-E', 'assume_storage_prezeroed=1', image]);
  await startCloud(scope, 'disk', `${flushMs}ms`, image, device);
  defer(scope, () => outputOf(['umount', '--lazy', device]));
  await outputOf(['mount', '-o', 'loop', join(device, 'disk'), mounted]);
  defer(scope, () => outputOf(['umount', mounted]));
  return mounted;
}

/**
 * Returns a port for each of `ports` that leads to it, with a round trip of 1 ms.
 *
 * @param {Scope} scope
 * @param {readonly number[]} ports
 */
export async function slowLinks(scope, ports) {
  const relays = await Promise.all(ports.map(() => freePort()));
  await startCloud(scope, 'relay', '500us', ...relays.map((port, i) => `127.0.0.1:${port}=127.0.0.1:${ports[i]}`));
  return relays;
}

/**
 * @param {Scope} scope
 * @param {...string} args
 */
async function startCloud(scope, ...args) {
  const child = new TestProcess(commandOf('cloud', ...args));
  defer(scope, () => child.stop('SIGKILL'));
  await waitFor(`the slow ${args[0]}`, () => {
    if (!child.isRunning) throw new Error(`the slow ${args[0]} did not start: ${child.tail}`);
    return child.stdout.includes('ready');
  });
}
