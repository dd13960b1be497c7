// @ts-check
/**
 * A real small file system. It is mounted in a namespace of its own, which ends with the test, and other processes
 * reach it through `/proc`. Needs Linux, and root for ext4.
 */
import { appendFileSync, mkdirSync, rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { outputOf, TestProcess } from './processes.js';
import { requireRoot } from './root.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { Scope } from './scope.js' */

/** @typedef {{ megabytes: number, type?: 'tmpfs' | 'ext4', inodes?: number, reservedPercent?: number }} DiskShape */

export class SmallDisk {
  /**
   * @param {Scope} scope
   * @param {DiskShape} shape
   */
  static async mount(scope, { megabytes, type = 'tmpfs', inodes = 10_000, reservedPercent = 0 }) {
    const dir = tempDir(scope);
    const [point, image] = [join(dir, 'disk'), join(dir, 'image')];
    mkdirSync(point);
    let source = ['-t', 'tmpfs', '-o', `size=${megabytes}m,nr_inodes=${inodes}`, 'tmpfs'];
    if (type === 'ext4') {
      requireRoot('to mount ext4');
      writeFileSync(image, '');
      truncateSync(image, megabytes * 2 ** 20);
      await outputOf(['mkfs.ext4', '-q', '-m', String(reservedPercent), '-b', '4096', '-N', String(inodes), image]);
      source = ['-o', 'loop', image];
    }
    const script = 'mount "$@" && echo mounted && exec sleep 1000000';
    const flags = process.getuid?.() === 0 ? '-m' : '-rm';
    const holder = new TestProcess(['unshare', flags, 'sh', '-c', script, 'sh', ...source, point]);
    defer(scope, () => holder.stop('SIGKILL'));
    await waitFor('the mount', () => {
      if (!holder.isRunning) throw new Error(`cannot mount a small disk: ${holder.tail}`);
      return holder.stdout.includes('mounted');
    });
    return new SmallDisk(`/proc/${holder.pid}/root${point}`, image);
  }

  /**
   * @param {string} path
   * @param {string} image The file that holds an ext4. Changes to it are below the page cache of `path`.
   */
  constructor(path, image) {
    this.path = path;
    this.image = image;
    this.foreign = join(path, 'foreign');
    mkdirSync(this.foreign);
  }

  get freeBytes() {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  /** Takes every free block, as another program would. */
  fill() {
    for (const bytes of [1 << 20, 4096]) {
      const piece = Buffer.alloc(bytes, 1);
      untilFull(() => appendFileSync(join(this.foreign, 'blocks'), piece));
    }
  }

  /** Takes every free inode. */
  fillInodes() {
    untilFull(() => writeFileSync(join(this.foreign, String(process.hrtime.bigint())), ''));
  }

  /** Gives back what `fill` and `fillInodes` have taken. */
  clear() {
    rmSync(this.foreign, { recursive: true });
    mkdirSync(this.foreign);
  }
}

/** @param {() => void} take */
function untilFull(take) {
  try {
    for (;;) take();
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'ENOSPC') throw error;
  }
}
