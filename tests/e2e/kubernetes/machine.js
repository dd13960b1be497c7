// @ts-check
/**
 * A machine of the control plane, made of namespaces. It has its own address, name, processes, `/etc` and `/var`, so
 * kubeadm's paths and ports, and the commands of the manual, work unchanged. A bridge connects the machines.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { goProgram } from '../../harness/programs.js';
import { archiveFolder, copyImageRoot } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Command } from '../../harness/programs.js' */
/** @import { Scope } from '../../harness/scope.js' */

if (Object.keys(networkInterfaces()).length > 0) throw new Error('start this with tests/e2e/kubernetes/run.js');
for (const name of Object.keys(process.env))
  if (/_proxy$|^KUBE|^ETCD|^NODE_EXTRA_CA_CERTS$/i.test(name)) delete process.env[name];

const bridgeAddress = '10.0.0.254';
/** @param {string} words */
const ip = (words) => execFileSync('ip', words.split(' '));
ip('link set lo up');
ip('link add cluster up type bridge');
ip(`address add ${bridgeAddress}/24 dev cluster`);

const staticPods = fileURLToPath(new URL('static-pods.js', import.meta.url));
const boot = `hostname "$1"; mount --bind "$2/etc" /etc; mount --bind "$2/var" /var; mount -t tmpfs run /run; exec node "$3"`;

export class Machine {
  #init;
  #env;

  /**
   * @param {Scope} scope
   * @param {number} number Machine 1 is `cp1` at 10.0.0.1.
   */
  static async start(scope, number) {
    const machine = new Machine(scope, number);
    await machine.waitFor('its start', () => machine.#init.stdout.includes('started'));
    ip(`link add ${machine.name} up master cluster type veth peer name eth0 netns ${machine.#init.pid}`);
    await machine.shell(`ip link set lo up; ip link set eth0 up; ip address add ${machine.address}/24 dev eth0
      ip route add default via ${bridgeAddress}`);
    return machine;
  }

  /**
   * @param {Scope} scope
   * @param {number} number
   */
  constructor(scope, number) {
    this.name = `cp${number}`;
    this.address = `10.0.0.${number}`;
    this.dir = tempDir(scope);
    for (const folder of ['bin', 'root', 'etc/kubernetes/manifests', 'var/lib', 'var/log', 'var/backups'])
      mkdirSync(this.path(folder), { recursive: true });
    writeFileSync(this.path('etc/hosts'), '127.0.0.1 localhost\n');
    symlinkSync(goProgram('etcd-3.5'), this.path('bin/etcd'));
    for (const name of ['quoratectl', 'quorateutl', 'etcdctl'])
      symlinkSync(join(archiveFolder, name), this.path(`bin/${name}`));
    copyImageRoot(this.path('var/image'));
    const PATH = [this.path('bin'), kubernetesPrograms(), dirname(process.execPath), process.env.PATH].join(':');
    this.#env = { PATH, HOME: this.path('root'), KUBECONFIG: '/etc/kubernetes/admin.conf' };
    const namespaces = ['--net', '--mount', '--uts', '--pid', '--mount-proc', '--kill-child'];
    this.#init = new TestProcess(['unshare', ...namespaces, 'sh', '-ec', boot, 'sh', this.name, this.dir, staticPods], {
      env: this.#env,
    });
    defer(scope, () => this.#init.stop('SIGKILL'));
  }

  /**
   * Where the test finds a file of the machine.
   *
   * @param {string} path
   */
  path(path) {
    return join(this.dir, path);
  }

  /** @param {string} name */
  manifest(name) {
    return parse(readFileSync(this.path(`/etc/kubernetes/manifests/${name}.yaml`), 'utf8'));
  }

  /** @returns {Command} */
  get #bash() {
    const { pid } = this.#init;
    const namespaces = ['--net', '--mount', '--uts', `--pid=/proc/${pid}/ns/pid_for_children`];
    return ['nsenter', `--target=${pid}`, ...namespaces, 'bash', '-e', '-o', 'pipefail'];
  }

  /**
   * Runs commands on the machine, and returns their output. Throws if one fails.
   *
   * @param {string} script
   */
  async shell(script) {
    // Bash reads a group whole, so no command takes the rest of the script for its input.
    const input = `{ cd\n${script}\n}`;
    return outputOf(this.#bash, {
      input,
      env: this.#env,
      timeoutMs: 240_000,
      logFile: this.path('var/log/shell.log'),
    }).catch((error) => {
      throw new Error(`on ${this.name}:\n${script}\n${error.message}\n${this.#tail}`);
    });
  }

  /**
   * Asks one of a pod's probes once, as its manifest describes it.
   *
   * @param {string} pod
   * @param {'startupProbe' | 'livenessProbe' | 'readinessProbe'} probe
   */
  async passes(pod, probe) {
    const { httpGet, timeoutSeconds } = this.manifest(pod).spec.containers[0][probe];
    const url = `${httpGet.scheme.toLowerCase()}://${httpGet.host}:${httpGet.port}${httpGet.path}`;
    const input = `curl --fail --cacert /etc/kubernetes/pki/ca.crt --max-time ${timeoutSeconds} ${url} || ! sleep 0.5`;
    return (await run(this.#bash, { input, env: this.#env })).code === 0;
  }

  /** @param {string} pod */
  untilReady(pod) {
    return this.waitFor(`${pod} to be ready`, () => this.passes(pod, 'readinessProbe'));
  }

  /**
   * Like the harness's `waitFor`, but fails at once if a pod has crashed.
   *
   * @param {string} what
   * @param {() => boolean | Promise<boolean>} ask
   */
  async waitFor(what, ask) {
    await waitFor(what, () => {
      if (!this.#init.isRunning) throw new Error(`gave up waiting for ${what}`);
      return ask();
    }).catch((error) => {
      throw new Error(`on ${this.name}: ${error.message}\n${this.#tail}`);
    });
  }

  /** The member's process: whether it is ours, and its resident memory now and at its peak. */
  async member() {
    const status = await this.shell('cd /proc/$(pgrep -f -- --data-dir=/var/lib/etcd); readlink exe; cat status');
    const mib = (/** @type {string} */ name) =>
      Math.round(Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1]) / 1024);
    return { program: /\/quorate$/m.test(status) ? 'quorate' : 'etcd', mib: mib('VmRSS'), peakMib: mib('VmHWM') };
  }

  get #tail() {
    const logs = ['etcd', 'kube-apiserver'].map((name) => this.path(`/var/log/${name}.log`)).filter(existsSync);
    return [this.#init.stderr, ...logs.map((path) => readFileSync(path, 'utf8').slice(-2000))].join('\n');
  }
}
