// @ts-check
/** A process in a sandbox with an address of its own, and what `docker run` makes of an image and a command line. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { copyImageRoot, imageConfig, imageEnv, imageRoot } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { beside, sandboxed } from './sandbox.js';

/** @import { Scope } from '../../harness/scope.js' */
/** @import { Sandbox } from './sandbox.js' */

if (Object.keys(networkInterfaces()).length > 0) throw new Error('start this with tests/e2e/release/run.js');
for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];

/** @param {string} words */
const ip = (words) => execFileSync('ip', words.split(' '));
execFileSync('mount', ['-t', 'tmpfs', 'run', '/run']);
ip('link set lo up');
ip('link add containers up type bridge');
ip('address add 10.20.30.254/24 dev containers');

let networks = 0;

/**
 * Returns the command that enters a new network namespace with this address.
 *
 * @param {Scope} scope
 * @param {string} address
 * @returns {[string, string]}
 */
function networkWith(scope, address) {
  const name = `box${++networks}`;
  ip(`netns add ${name}`);
  ip(`link add ${name} up master containers type veth peer name eth0 netns ${name}`);
  for (const words of ['link set lo up', 'link set eth0 up', `address add ${address}/24 dev eth0`])
    ip(`-n ${name} ${words}`);
  defer(scope, () => [`link delete ${name}`, `netns delete ${name}`, 'neighbour flush all'].map(ip));
  return ['nsenter', `--net=/run/netns/${name}`];
}

export class Container {
  #sandbox;

  /**
   * @param {Scope} scope
   * @param {Sandbox & { address?: string }} sandbox An address in 10.20.30.0/24. Without one, it has the test's network.
   * @param {readonly string[]} args
   */
  constructor(scope, sandbox, args) {
    this.#sandbox = sandbox;
    this.root = sandbox.root;
    const command = sandboxed(sandbox, args);
    this.process = new TestProcess(
      sandbox.address === undefined ? command : [...networkWith(scope, sandbox.address), ...command],
    );
    defer(scope, () => {
      // The kernel forgets that a process must end with its parent when the process changes its user.
      if (this.pid > 0) process.kill(this.pid, 'SIGKILL');
      return this.process.stop('SIGKILL');
    });
  }

  /** The first process in the container, or 0. */
  get pid() {
    const path = `/proc/${this.process.pid}/task/${this.process.pid}/children`;
    return this.process.isRunning && existsSync(path) ? Number(readFileSync(path, 'utf8')) : 0;
  }

  /** @param {string} text */
  async logs(text) {
    await waitFor(text, () => {
      if (this.process.stderr.includes(text)) return true;
      if (!this.process.isRunning) throw new Error(`the container ended before "${text}":\n${this.process.tail}`);
      return false;
    });
    return this;
  }

  ready() {
    return this.logs('serving client traffic');
  }

  /** @param {...string} args */
  exec(...args) {
    return outputOf(beside(this.#sandbox, this.pid, args));
  }

  /** The exit code of the image's health check. */
  async health() {
    return (await run(beside(this.#sandbox, this.pid, imageConfig().Healthcheck.Test.slice(1)))).code;
  }

  /** @param {NodeJS.Signals} signal */
  signal(signal) {
    if (this.pid === 0) throw new Error(`the container has ended:\n${this.process.tail}`);
    process.kill(this.pid, signal);
  }

  /** Resolves with the exit code. */
  stop() {
    this.signal('SIGTERM');
    return this.process.exited;
  }
}

/**
 * Runs the image. As with Docker, `args` replace its command and follow its entry point.
 *
 * @param {Scope} scope
 * @param {Partial<Sandbox> & { address?: string }} options
 * @param {readonly string[]} [args]
 */
export function runImage(scope, options, args = []) {
  const { Entrypoint, Cmd = [], WorkingDir, User, Volumes } = imageConfig();
  const dir = tempDir(scope);
  const root = copyImageRoot(join(dir, 'root'));
  const given = options.mounts ?? [];
  const anonymous = Object.keys(Volumes).filter((path) => !given.some(({ to }) => to === path));
  const mounts = [...anonymous.map((to) => ({ from: newVolume(scope, to), to })), ...given];
  const sandbox = {
    root,
    cwd: WorkingDir,
    ...(User && { user: User }),
    ...options,
    mounts,
    env: { ...imageEnv(), ...options.env },
  };
  return new Container(scope, sandbox, [...Entrypoint, ...(args.length > 0 ? args : Cmd)]);
}

/**
 * As with Docker, a new volume gets the owner and the mode that its mount point has in the image.
 *
 * @param {Scope} scope
 * @param {string} mountPoint
 */
export function newVolume(scope, mountPoint) {
  const volume = join(tempDir(scope), 'volume');
  const model = join(imageRoot, mountPoint);
  if (existsSync(model)) execFileSync('cp', ['--archive', model, volume]);
  else mkdirSync(volume);
  return volume;
}
