/** Starts servers of both kinds with certificates, and reads their logs. */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort, startServer } from '../../../bench/servers.js';

const patienceMs = 300_000;

export class SecureServer {
  kind;
  /** The options of `connect` for a client that the server accepts. */
  tls;
  #log;
  #server;

  /**
   * `name` is also that of the member's certificate. `cluster` lists the members as `{ name, peerPort }`, by default
   * only this one.
   */
  static async start(kind, { name, work, certificates, flags = [], ...ports }) {
    const port = ports.port ?? (await freePort());
    const peerPort = ports.peerPort ?? (await freePort());
    const { cluster = [{ name, peerPort }] } = ports;
    const [client, peer] = [`https://127.0.0.1:${port}`, `https://127.0.0.1:${peerPort}`];
    const [own, authority] = [certificates.path(name), certificates.path('authority.crt')];
    certificates.issue(name, { hosts: ['127.0.0.1'] });
    const server = new SecureServer();
    server.kind = kind;
    server.tls = certificates.client('good');
    server.#log = join(work, `${name}.log`);
    server.#server = await startServer(kind, {
      ...{ name, port, peerPort, dir: join(work, name), logFile: server.#log },
      advertisedPeer: peer,
      initialCluster: cluster.map((each) => `${each.name}=https://127.0.0.1:${each.peerPort}`).join(),
      flags: [
        ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`],
        ...[`--cert-file=${own}.crt`, `--key-file=${own}.key`, '--client-cert-auth', `--trusted-ca-file=${authority}`],
        ...[`--peer-cert-file=${own}.crt`, `--peer-key-file=${own}.key`, '--peer-client-cert-auth'],
        ...[`--peer-trusted-ca-file=${authority}`, '--log-level=info', ...flags],
      ],
      ready: () => server.isHealthy({ port }),
    });
    return server;
  }

  get url() {
    return `https://${this.address}`;
  }

  get address() {
    return this.#server.endpoint;
  }

  /** The log lines since the last call. */
  newLines() {
    const text = readFileSync(this.#log, 'utf8');
    const lines = text.slice(this.#read, text.lastIndexOf('\n')).split('\n');
    this.#read = text.lastIndexOf('\n');
    return lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
  }

  #read = 0;

  /** Waits for a log line. The log arrives through a pipe, and so possibly later than an answer. */
  async says(msg) {
    for (const untilMs = Date.now() + patienceMs; Date.now() < untilMs; await sleep(20))
      if (this.newLines().some((line) => line.msg === msg)) return;
    throw new Error(`${this.kind} does not say "${msg}"`);
  }

  isHealthy({ port = this.#server.port, timeout = patienceMs } = {}) {
    return new Promise((resolve) => {
      const options = { host: '127.0.0.1', port, path: '/health', agent: false, timeout, ...this.tls };
      const asked = request(options, (answer) => {
        answer.resume();
        resolve(answer.statusCode === 200);
      });
      asked.on('timeout', () => asked.destroy());
      asked.on('error', () => resolve(false));
      asked.end();
    });
  }

  start() {
    return this.#server.start(() => this.isHealthy());
  }

  stop() {
    return this.#server.stop();
  }
}
