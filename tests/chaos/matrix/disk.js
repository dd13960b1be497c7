// @ts-check
/** A member's own ext4 on a loop device. Its image is in memory, so one member's syncs do not delay another's. */
import { match, ok, throws } from 'node:assert/strict';
import { existsSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Scope } from '../../harness/scope.js' */

const diskBytes = 2 ** 30;

export class Disk {
  #scope;
  #image;
  #device;

  /**
   * @param {Scope} scope
   * @param {string} path The mount point. Its parent is in a mount namespace that ends with this process.
   * @param {boolean} hasFaultyDevice Allows `delaySyncs` and `failOneSync`.
   */
  static async create(scope, path, hasFaultyDevice) {
    const disk = new Disk(scope, path);
    mkdirSync(path);
    writeFileSync(disk.#image, '');
    truncateSync(disk.#image, diskBytes);
    // Without a journal, a sync is one flush, and a failed flush does not make the file system read-only.
    const journal = hasFaultyDevice ? ['-O', '^has_journal'] : [];
    await outputOf(['mkfs.ext4', '-q', '-m', '0', '-E', 'assume_storage_prezeroed=1', ...journal, disk.#image]);
    if (hasFaultyDevice) await disk.#serveDevice();
    await disk.#mount();
    defer(scope, () => outputOf(['umount', '--lazy', path]));
    return disk;
  }

  /**
   * @param {Scope} scope
   * @param {string} path
   */
  constructor(scope, path) {
    this.#scope = scope;
    this.path = path;
    this.#image = `${path}.image`;
    this.#device = this.#image;
  }

  /** Each method that starts a fault returns the function that ends it. */
  async freeze() {
    // A process cannot be killed while it waits for a frozen disk, so the disk must thaw even if this process dies.
    const thaw = `fsfreeze -f "$0" || exit; (tail --pid=$$ -s 0.01 -f /dev/null; fsfreeze -u "$0") &`;
    const script = `${thaw} echo frozen; exec sleep 120`;
    const holder = startProcess(this.#scope, ['setsid', 'sh', '-c', script, this.path]);
    await untilPrinted(holder, 'frozen');
    return () => holder.stop();
  }

  /** @param {number} delayMs */
  delaySyncs(delayMs) {
    writeFileSync(`${this.#image}.fault`, `${delayMs}ms`);
    return async () => {
      const beganMs = performance.now();
      await outputOf(['dd', 'if=/dev/zero', `of=${join(this.path, 'foreign')}`, 'count=1', 'conv=fsync']);
      ok(performance.now() - beganMs >= delayMs, 'the disk was not slow');
      rmSync(`${this.#image}.fault`);
    };
  }

  failOneSync() {
    writeFileSync(`${this.#image}.fault`, 'fail');
    return () => ok(!existsSync(`${this.#image}.fault`), 'no sync has failed');
  }

  /** Takes every free block, and those that are freed later, as a runaway log would. */
  fill() {
    const file = join(this.path, 'foreign');
    // fallocate fails, and keeps what it got.
    const script = `while :; do fallocate -l ${diskBytes} "$0"; sleep 0.5; done`;
    const filler = startProcess(this.#scope, ['sh', '-c', script, file], { group: true, env: { LC_ALL: 'C' } });
    return async () => {
      await filler.stop();
      match(filler.stderr, /No space left/);
      rmSync(file);
    };
  }

  /** @param {number} freeBytes What stays free. */
  async fillUpTo(freeBytes) {
    const { bavail, bsize } = statfsSync(this.path);
    await outputOf(['fallocate', '-l', String(bavail * bsize - freeBytes), join(this.path, 'foreign')]);
  }

  /** Reports an error to ext4, which then refuses every change. The end of this fault needs all files closed. */
  async makeReadOnly() {
    const loop = (await outputOf(['findmnt', '-no', 'SOURCE', '--mountpoint', this.path])).trim();
    ok(loop.startsWith('/dev/loop'), `${this.path} is on ${loop}`);
    writeFileSync(`/sys/fs/ext4/${basename(loop)}/trigger_fs_error`, 'a test');
    throws(() => writeFileSync(join(this.path, 'foreign'), ''), /EROFS/);
    return async () => {
      await outputOf(['umount', this.path]);
      await run(['e2fsck', '-y', this.#image]);
      await this.#mount();
    };
  }

  #mount() {
    return outputOf(['mount', '--no-canonicalize', '-o', 'loop,errors=remount-ro', this.#device, this.path]);
  }

  /** The server's namespace lacks the ext4 on top of it. Otherwise its exit could wait for its own answers. */
  async #serveDevice() {
    const point = `${this.path}.device`;
    mkdirSync(point);
    const server = startProcess(this.#scope, ['unshare', '-m', ...commandOf('cloud', 'disk', '0', this.#image, point)]);
    await untilPrinted(server, 'ready');
    this.#device = `/proc/${server.pid}/root${point}/disk`;
  }
}

/**
 * @param {import('../../harness/processes.js').TestProcess} child
 * @param {string} word
 */
function untilPrinted(child, word) {
  return waitFor(`"${word}"`, () => {
    ok(child.isRunning, child.tail);
    return child.stdout.includes(word);
  });
}
