// @ts-check
/**
 * A virtual machine under QEMU's software emulation. Its only network is a link to the test, which must run in a network
 * namespace of its own.
 */
import { mkdirSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestProcess } from '../processes.js';
import { defer, tempDir } from '../scope.js';
import { waitFor } from '../wait.js';
import { execute, filesFolder, guestAddress, guestImage, hostAddress, shellPort } from './image.js';

/** @import { Scope } from '../scope.js' */

/**
 * @typedef {object} MachineOptions
 * @property {Record<string, string>} files The paths of files or folders, by the names that they get in `filesFolder`.
 * @property {boolean} [withoutSystemd] Boots straight into the test's shell, and forgets changes to the root disk.
 * @property {string} [diskSocket] An NBD server, which becomes `/dev/vdb`.
 * @property {string} [bridge] A bridge that has `hostAddress` already.
 * @property {number} [cores] By default one.
 */

/** Emulation makes programs 10 to 30 times slower. */
const timeoutMs = 600_000;

/** @param {string} words */
const ip = (words) => execute('ip', ...words.split(' '));

export class VirtualMachine {
  #dir;
  #options;
  /** @type {TestProcess | undefined} */
  #qemu;

  /**
   * @param {Scope} scope
   * @param {MachineOptions} options
   */
  constructor(scope, options) {
    const outside = process.env.TEST_OUTER_NETWORK;
    if (!outside || outside === readlinkSync('/proc/self/ns/net'))
      throw new Error('start this with tests/e2e/vm/run.js');
    this.#options = options;
    this.#dir = tempDir(scope);
    const files = join(this.#dir, 'files');
    mkdirSync(files);
    for (const [name, path] of Object.entries(options.files)) execute('cp', '-RH', path, join(files, name));
    execute('mkfs.ext4', '-q', '-O', '^has_journal', '-d', files, `${files}.disk`, '2G');
    execute('qemu-img', 'create', '-f', 'qcow2', '-F', 'raw', '-b', guestImage().disk, join(this.#dir, 'root.disk'));
    ip('link set lo up');
    ip('tuntap add guest mode tap');
    ip(options.bridge ? `link set guest master ${options.bridge}` : `address add ${hostAddress}/24 dev guest`);
    ip('link set guest up');
    defer(scope, async () => {
      await this.cutPower();
      ip('link delete guest');
    });
  }

  async boot() {
    const { withoutSystemd, diskSocket, cores = 1 } = this.#options;
    const init = withoutSystemd ? 'init=/usr/local/sbin/test-shell' : '';
    // With `norandmaps`, QEMU translates a program once, and not each time that it starts.
    const kernelFlags =
      'console=ttyS0 quiet norandmaps mitigations=off net.ifnames=0 panic=-1 cryptomgr.notests tsc=reliable';
    // The kernel has the drivers for NVMe and ext4 built in, so it needs no initrd.
    const root = `file=${this.#dir}/root.disk,if=none,id=root,cache=unsafe,snapshot=${withoutSystemd ? 'on' : 'off'}`;
    const qemu = new TestProcess([
      'qemu-system-x86_64',
      ...['-accel', 'tcg,tb-size=1536', '-cpu', 'Westmere,+rdrand', '-m', withoutSystemd ? '1G' : '4G'],
      ...['-smp', `${cores}`, '-nodefaults', '-no-reboot', '-display', 'none', '-serial', 'stdio'],
      ...['-kernel', guestImage().kernel, '-append', `root=/dev/nvme0n1 rootwait rw ${kernelFlags} ${init}`],
      ...['-drive', root, '-device', 'nvme,drive=root,serial=root'],
      ...['-drive', `file=${this.#dir}/files.disk,format=raw,if=virtio,readonly=on`],
      ...(diskSocket ? ['-drive', `file=nbd:unix:${diskSocket},format=raw,if=virtio`] : []),
      ...['-netdev', 'tap,id=net,ifname=guest,script=no,downscript=no', '-device', 'virtio-net,netdev=net,romfile='],
    ]);
    this.#qemu = qemu;
    await this.waitFor('the boot', () => this.run('true').catch(() => false));
    return this;
  }

  async reboot() {
    await this.run('systemctl --no-block reboot', 20_000).catch(() => {});
    await this.#qemu?.ended();
    await this.boot();
  }

  async cutPower() {
    await this.#qemu?.stop('SIGKILL');
  }

  /**
   * Runs commands as root in `filesFolder`, until one fails.
   *
   * @param {string} script
   * @returns {Promise<{ code: number, output: string }>}
   */
  run(script, limitMs = timeoutMs) {
    return new Promise((resolve, reject) => {
      let received = '';
      const socket = connect({ port: shellPort, host: guestAddress, signal: AbortSignal.timeout(limitMs) });
      socket.write(`(set -e -o pipefail; cd ${filesFolder}\n${script}\n) </dev/null; printf '\\0%s\\0' $?; exit\n`);
      socket.setEncoding('utf8').on('data', (text) => {
        received += text;
        const [output = '', code, end] = received.split('\0');
        if (end === undefined) return;
        resolve({ code: Number(code), output });
        socket.destroy();
      });
      socket.on('error', () => {});
      socket.on('close', () => reject(new Error(`no result from:\n${script}\n${received.slice(-3000)}`)));
    });
  }

  /**
   * Like `run`, but returns the trimmed output, and throws if a command fails.
   *
   * @param {string} script
   */
  async shell(script) {
    const { code, output } = await this.run(script);
    if (code === 0) return output.trim();
    throw new Error(`exit code ${code} from:\n${script}\n${output.slice(-3000)}\n${await this.#tail()}`);
  }

  /**
   * @param {string} path
   * @param {string} content
   */
  write(path, content) {
    return this.shell(`install -D /dev/stdin ${path} -m 644 <<'END_OF_FILE'\n${content}\nEND_OF_FILE`);
  }

  /**
   * Like the harness's `waitFor`, but it asks seldom, because each question slows the guest.
   *
   * @template T
   * @param {string} what
   * @param {() => Promise<T | undefined | false>} ask
   * @returns {Promise<T>}
   */
  waitFor(what, ask, pauseMs = 500) {
    const slowly = async () => {
      if (!this.#qemu?.isRunning) throw new Error(`QEMU ended before ${what}`);
      return (await ask()) || sleep(pauseMs, undefined);
    };
    return waitFor(what, slowly, timeoutMs).catch(async (error) => {
      throw new Error(`${error.message}\n${await this.#tail()}`);
    });
  }

  async #tail() {
    const journal = await this.run('journalctl -n 25 -o cat | cut -c -400', 20_000).catch(() => undefined);
    return `${this.#qemu?.tail.slice(-1000)}\n${journal?.output ?? ''}`;
  }
}
