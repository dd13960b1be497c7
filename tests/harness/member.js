// @ts-check
/** One server process on loopback, ours or Go's. It keeps its ports and its data across restarts. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '../../dist/client/index.js';
import { freePort } from '../../dist/net/fixtures/free-ports.js';
import { Endpoint } from './endpoint.js';
import { pageOf } from './page.js';
import { TestProcess } from './processes.js';
import { commandOf } from './programs.js';
import { defer, tempDir } from './scope.js';
import { waitFor } from './wait.js';

/** @import { DescMethod, MessageInitShape, MessageShape } from '@bufbuild/protobuf' */
/** @import { ConnectOptions } from '../../dist/client/index.js' */
/** @import { Certificates } from './certificates.js' */
/** @import { CallOptions } from './endpoint.js' */
/** @import { Command } from './programs.js' */
/** @import { Scope } from './scope.js' */

/** A port that no other test gets until this process ends, so a member finds it free again after a restart. */
export { freePort };

/**
 * @typedef {object} MemberOptions
 * @property {string} [program] `quorate` (the default), `etcd`, `etcd-3.6`, `etcd-3.5` or `etcd-3.4`.
 * @property {string} [name]
 * @property {string} [dir] Holds the data directory and the log file. By default, a temporary one.
 * @property {string} [dataDir] By default, `NAME.etcd` in `dir`.
 * @property {NodeJS.ProcessEnv} [env] Further variables. `NODE_OPTIONS` passes flags to Node.
 * @property {readonly string[]} [flags] They come last, so they override the harness's own.
 * @property {Certificates} [certificates] Clients and peers then use mutual TLS.
 * @property {number} [advertisedPeerPort] The member's id is derived from it. By default, the port it listens on.
 */

const pageTimeoutMs = 10_000;
/** With the defaults, a machine that stalls for seconds would fail a call. */
const clientTimeouts = { requestTimeoutMs: 180_000, dialTimeoutMs: 180_000, keepaliveTimeoutMs: 180_000 };

/**
 * Starts a cluster of one member and waits until it serves.
 *
 * @param {Scope} scope
 * @param {MemberOptions} [options]
 * @returns {Promise<Member>}
 */
export async function startMember(scope, options) {
  const member = await Member.create(scope, options);
  await member.start().ready();
  return member;
}

export class Member {
  /** @type {TestProcess | undefined} The latest process. */
  process;
  /** True from `start` until `stop`, even if the process has ended by itself. */
  shouldRun = false;
  /** @type {NodeJS.ProcessEnv} Further variables for the next start. */
  env;
  /** @type {(command: Command) => Command} Changes the command of each start, as to run it in a control group. */
  wrap = (command) => command;
  /** Gives every program etcd's 2 GiB, so that they can be compared. */
  hasDefaultQuota = true;
  #scope;
  #certificates;
  /** @type {Endpoint | undefined} */
  #grpc;

  /**
   * Returns a member that has not started yet. It is killed when the scope ends.
   *
   * @param {Scope} scope
   * @param {MemberOptions} [options]
   */
  static async create(scope, { dir = tempDir(scope), ...options } = {}) {
    const [port, peerPort, metricsPort] = [await freePort(), await freePort(), await freePort()];
    mkdirSync(dir, { recursive: true });
    const member = new Member(scope, { ...options, dir }, { port, peerPort, metricsPort });
    defer(scope, () => member.stop('SIGKILL'));
    return member;
  }

  /**
   * @param {Scope} scope
   * @param {MemberOptions & { dir: string }} options
   * @param {{ port: number, peerPort: number, metricsPort: number }} ports
   */
  constructor(scope, { program = 'quorate', name = 'default', dir, flags = [], ...options }, ports) {
    this.#scope = scope;
    this.#certificates = options.certificates;
    this.#certificates?.issue(name, { hosts: ['127.0.0.1'] });
    /** `program` and `flags` may be changed for the next start. */
    this.program = program;
    this.flags = flags;
    this.name = name;
    this.env = { ...options.env };
    this.dataDir = options.dataDir ?? join(dir, `${name}.etcd`);
    this.logFile = join(dir, `${name}.log`);
    this.port = ports.port;
    this.peerPort = ports.peerPort;
    /** Serves `/health` and `/metrics` without TLS. */
    this.metricsPort = ports.metricsPort;
    this.endpoint = `127.0.0.1:${this.port}`;
    this.url = this.#urlOf(this.port);
    this.peerUrl = this.#urlOf(options.advertisedPeerPort ?? this.peerPort);
    /** An empty text leaves the flag out, as discovery requires. */
    this.initialCluster = `${name}=${this.peerUrl}`;
  }

  /** The flags of the next start. */
  get allFlags() {
    return [...this.#ownFlags(), ...this.flags];
  }

  /** Starts the process. A member of a cluster is not `ready` before enough others have started. */
  start() {
    if (this.process?.isRunning) throw new Error(`${this.name} is running already`);
    const command = commandOf(this.program, ...this.allFlags);
    this.process = new TestProcess(this.wrap(command), { logFile: this.logFile, env: this.env });
    this.shouldRun = true;
    return this;
  }

  /** Waits until the member reports itself healthy. Throws at once if its process ends. */
  async ready() {
    await waitFor(`${this.name} to be healthy`, async () => {
      if (!this.process?.isRunning) throw new Error(`${this.program} is not running:\n${this.process?.tail ?? ''}`);
      return (await pageOf(this.metricsPort, '/health', pageTimeoutMs)) !== undefined;
    });
  }

  /**
   * Resolves to the exit code or the signal.
   *
   * @param {NodeJS.Signals} [signal]
   */
  async stop(signal) {
    this.shouldRun = false;
    return this.process?.stop(signal);
  }

  /**
   * Stops the member if it runs, starts it on its data, and waits until it serves.
   *
   * @param {NodeJS.Signals} [signal]
   */
  async restart(signal) {
    await this.stop(signal);
    await this.start().ready();
  }

  pause() {
    this.process?.signal('SIGSTOP');
  }

  resume() {
    this.process?.signal('SIGCONT');
  }

  /**
   * Returns a client that talks to this member only. It is closed when the scope ends.
   *
   * @param {ConnectOptions} [options]
   */
  connect(options) {
    const tls = this.#certificates?.client('good');
    const client = connect(this.url, { ...clientTimeouts, ...(tls && { tls }), ...options });
    defer(this.#scope, () => client.close());
    return client;
  }

  /** Plain gRPC calls, for a test that must see each code and text. */
  get grpc() {
    if (this.#grpc === undefined) {
      this.#grpc = new Endpoint(this.port, () => this.process?.isRunning ?? false);
      defer(this.#scope, () => this.#grpc?.close());
    }
    return this.#grpc;
  }

  /**
   * Makes a unary call through `grpc`. Rejects with `CallError`.
   *
   * @template {DescMethod} Method
   * @param {Method} method Such as `KV.method.put`.
   * @param {MessageInitShape<Method['input']>} request
   * @param {CallOptions} [options]
   * @returns {Promise<MessageShape<Method['output']>>}
   */
  async call(method, request, options) {
    const [response] = await this.grpc.responses(method, request, options);
    if (response === undefined) throw new Error(`${method.name} of ${this} has ended without a response`);
    return response;
  }

  toString() {
    return `${this.name} (${this.program})`;
  }

  /**
   * Returns the sum of all series of a metric, or `undefined` if the member does not answer. Throws if the member has no
   * such metric.
   *
   * @param {string} name
   * @returns {Promise<number | undefined>}
   */
  async metric(name, timeoutMs = pageTimeoutMs) {
    const values = await this.series(name, timeoutMs);
    if (values?.length === 0) throw new Error(`${this.name} (${this.program}) has no metric ${name}`);
    return values?.reduce((sum, value) => sum + value);
  }

  /**
   * Returns the value of each series of a metric that may be absent, as a counter with labels is before its first event.
   *
   * @param {string} name
   * @returns {Promise<number[] | undefined>}
   */
  async series(name, timeoutMs = pageTimeoutMs) {
    /** @type {string | undefined} */
    const page = await pageOf(this.metricsPort, '/metrics', timeoutMs);
    if (page === undefined) return undefined;
    return [...page.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))].map(([, value]) => Number(value));
  }

  /** Returns how many snapshots the current process has received, or `undefined` if it does not answer. */
  async snapshotsReceived() {
    return (await this.series('etcd_network_snapshot_receive_success'))?.reduce((sum, value) => sum + value, 0);
  }

  /** @param {number} port */
  #urlOf(port) {
    return `${this.#certificates === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  }

  #ownFlags() {
    return [
      `--name=${this.name}`,
      `--data-dir=${this.dataDir}`,
      `--listen-client-urls=${this.url}`,
      `--advertise-client-urls=${this.url}`,
      `--listen-peer-urls=${this.#urlOf(this.peerPort)}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      ...(this.initialCluster === '' ? [] : [`--initial-cluster=${this.initialCluster}`]),
      `--listen-metrics-urls=http://127.0.0.1:${this.metricsPort}`,
      ...(this.hasDefaultQuota ? ['--quota-backend-bytes=0'] : []),
      ...this.#tlsFlags('--'),
      ...this.#tlsFlags('--peer-'),
    ];
  }

  /** @param {'--' | '--peer-'} prefix */
  #tlsFlags(prefix) {
    const certificates = this.#certificates;
    if (certificates === undefined) return [];
    return [
      `${prefix}cert-file=${certificates.path(`${this.name}.crt`)}`,
      `${prefix}key-file=${certificates.path(`${this.name}.key`)}`,
      `${prefix}trusted-ca-file=${certificates.path('authority.crt')}`,
      `${prefix}client-cert-auth`,
    ];
  }
}
