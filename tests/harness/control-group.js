// @ts-check
/** A control group of version 1 or 2 for one member, which joins it at every start. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { defer } from './scope.js';

/** @import { Member } from './member.js' */
/** @import { Command } from './programs.js' */
/** @import { Scope } from './scope.js' */

const isV1 = existsSync('/sys/fs/cgroup/memory');

export class ControlGroup {
  #folder;

  /**
   * @param {Scope} scope
   * @param {'cpu' | 'memory'} controller
   * @param {Pick<Member, 'port' | 'stop' | 'wrap'>} member
   */
  constructor(scope, controller, member) {
    const own = new RegExp(`[:,]${controller}(?:,\\w+)*:(.*)`).exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
    // In version 2, a group that has processes cannot have groups with limits.
    const parent = isV1 ? `/sys/fs/cgroup/${controller}${own}` : '/sys/fs/cgroup';
    this.#folder = join(parent, `quorate-test-${process.pid}-${member.port}`);
    mkdirSync(this.#folder);
    defer(scope, () => member.stop('SIGKILL').then(() => rmdirSync(this.#folder)));
    member.wrap = (command) => this.wrap(command);
  }

  /**
   * @param {Command} command
   * @returns {Command}
   */
  wrap(command) {
    return ['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', this.#folder, ...command];
  }

  /** @param {number} [percent] Of one core. Without it, there is no limit. */
  limitCpu(percent) {
    const quota = percent === undefined ? (isV1 ? -1 : 'max') : percent * 1000;
    writeFileSync(join(this.#folder, isV1 ? 'cpu.cfs_quota_us' : 'cpu.max'), String(quota));
  }

  /** @param {number} bytes */
  limitMemory(bytes) {
    writeFileSync(join(this.#folder, isV1 ? 'memory.limit_in_bytes' : 'memory.max'), String(bytes));
    const swap = join(this.#folder, isV1 ? 'memory.swappiness' : 'memory.swap.max');
    if (existsSync(swap)) writeFileSync(swap, '0');
  }

  /** Makes version 1 count the buffers of sockets, as version 2 always does. Call it before the member starts. */
  countSockets() {
    if (isV1) writeFileSync(join(this.#folder, 'memory.kmem.tcp.limit_in_bytes'), String(2 ** 40));
  }

  /** The memory that the kernel cannot reclaim. Version 2 charges both parts to the limit, and version 1 only the first. */
  get usage() {
    const read = (/** @type {string} */ name) => readFileSync(join(this.#folder, name), 'utf8');
    const stat = read('memory.stat');
    const field = (/** @type {string} */ name) => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(stat)?.[1]);
    return isV1
      ? { anonymousBytes: field('rss'), socketBytes: Number(read('memory.kmem.tcp.usage_in_bytes')) }
      : { anonymousBytes: field('anon'), socketBytes: field('sock') };
  }

  get wasThrottled() {
    return /^nr_throttled [1-9]/m.test(readFileSync(join(this.#folder, 'cpu.stat'), 'utf8'));
  }
}
