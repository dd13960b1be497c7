/** Starts a server of either kind on loopback ports and waits until it answers. */
import { spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { pageOf } from '../tests/harness/page.js';
import { goProgram } from '../tests/harness/programs.js';
import { shippedNode } from '../tests/harness/shipped.js';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const startPatienceMs = 180_000;
/** A server that does not stop within this time is killed. */
const stopPatienceMs = 60_000;
const pollMs = 10;

/** Kills all servers when this program exits. */
const running = new Set();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130));

/** The project may not be built yet when this file is loaded. */
export const freePort = async () => (await import('../dist/net/fixtures/free-ports.js')).freePort();

/**
 * `kind` is `etcd` or `quorate`. With `tls`, the paths of a certificate and its key, clients connect over TLS. `flags` are
 * additional server flags, `nodeFlags` are flags for Node. `program` names another version of etcd, such as `etcd-3.4`.
 *
 * A member of a cluster has a `name` and an `initialCluster`. `advertisedPeer` is the peer URL that it advertises. The
 * server's output is appended to `logFile`. `ready(port)` tells whether the server answers, and by default requests
 * /health.
 */
export async function startServer(kind, { ready = healthy, ...options }) {
  const server = new Server(kind, options);
  await server.start(ready);
  return server;
}

class Server {
  /** Resolves to the exit code or signal of the current process, after the last of its output. */
  gone = Promise.resolve();
  #child;
  /** The end of the server's output, shown if it fails. */
  #output = '';

  constructor(kind, options) {
    this.kind = kind;
    this.port = options.port;
    this.options = options;
  }

  get endpoint() {
    return `127.0.0.1:${this.port}`;
  }

  get pid() {
    return this.#child.pid;
  }

  get output() {
    return this.#output;
  }

  async start(ready = healthy) {
    const [command, args] = commandOf(this.kind, this.options);
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    running.add(child);
    this.#child = child;
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        this.#output = (this.#output + chunk).slice(-4000);
        if (this.options.logFile !== undefined) appendFileSync(this.options.logFile, chunk);
      });
    }
    this.gone = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        running.delete(child);
        resolve(code ?? signal);
      });
    });
    for (const deadline = Date.now() + startPatienceMs; !(await ready(this.port)); await sleep(pollMs)) {
      if (running.has(child) && Date.now() < deadline) continue;
      child.kill('SIGKILL');
      throw new Error(`${this.kind} did not start: ${this.#output}`);
    }
  }

  async stop(signal = 'SIGTERM') {
    const child = this.#child;
    child.kill(signal);
    const late = setTimeout(() => child.kill('SIGKILL'), stopPatienceMs);
    await this.gone;
    clearTimeout(late);
  }
}

function commandOf(kind, { dir, port, peerPort, name = 'default', nodeFlags = [], flags = [], ...options }) {
  const { tls } = options;
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const advertised = options.advertisedPeer ?? peer;
  const shared = [
    `--name=${name}`,
    `--data-dir=${dir}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    '--log-level=error',
    '--quota-backend-bytes=8589934592',
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${advertised}`,
    `--initial-cluster=${options.initialCluster ?? `${name}=${advertised}`}`,
    ...(tls === undefined ? [] : [`--cert-file=${tls.cert}`, `--key-file=${tls.key}`]),
  ];
  if (kind === 'etcd') return [goProgram(options.program ?? 'etcd'), [...shared, ...flags]];
  const [node, ...shippedFlags] = shippedNode();
  return [node, [...shippedFlags, ...nodeFlags, join(root, 'bin', 'quorate.js'), ...shared, ...flags]];
}

async function healthy(port) {
  return (await pageOf(port, '/health', 1000)) !== undefined;
}

function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
