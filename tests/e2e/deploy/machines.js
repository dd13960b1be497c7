/**
 * Runs the members of a deployment on this machine, each as if it had a machine of its own. Their settings stay as they
 * are, except that every address becomes a free port here, and every directory is below the machine's own.
 */
import { equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../../../dist/base/bytes.js';
import { UnaryClient } from '../../../dist/client/unary.js';
import { Cluster, KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { freePort } from '../../harness/member.js';
import { pageOf } from '../../harness/page.js';

const patienceMs = 300_000;
const pollMs = 50;
const callMs = 60_000;
/** With the default, a busy machine may make a cluster elect another leader while it is checked. */
const calm = { ETCD_ELECTION_TIMEOUT: '10000' };
const address = /(?<=\/\/)([\w.-]+):(\d+)/g;
const directory = /(?<=^|[\s="])\/(?=(?:etc|var)\/)/gm;
/** With these names, a machine means itself. */
const itself = new Set(['0.0.0.0', '127.0.0.1', 'localhost']);

export class Machines {
  #work;
  #ports = new Map();
  #running = new Set();

  constructor(work) {
    this.#work = work;
    process.on('exit', () => {
      for (const child of this.#running) child.kill('SIGKILL');
    });
  }

  dirOf(host) {
    const dir = join(this.#work, host);
    mkdirSync(join(dir, 'var', 'lib'), { recursive: true });
    return dir;
  }

  /** Resolves to the port here of an address there. */
  portOf(host, port) {
    const place = `${host}:${port}`;
    if (!this.#ports.has(place)) this.#ports.set(place, freePort());
    return this.#ports.get(place);
  }

  /** Returns settings of the machine `host` with the addresses and directories that they have here. */
  async moved(host, text) {
    const ports = new Map();
    for (const [place, name, port] of text.matchAll(address)) {
      ports.set(place, await this.portOf(itself.has(name) ? host : name, port));
    }
    return text.replace(address, (place) => `127.0.0.1:${ports.get(place)}`).replace(directory, `${this.dirOf(host)}/`);
  }

  /** Starts a program on the machine `host`. */
  async start(host, words, environment = {}) {
    const [command, ...args] = await Promise.all(words.map((word) => this.moved(host, word)));
    const env = { PATH: `${dirname(process.execPath)}:${process.env.PATH}`, ...calm };
    for (const [name, value] of Object.entries(environment)) env[name] = await this.moved(host, value);
    const log = join(this.dirOf(host), 'log');
    const output = openSync(log, 'a');
    const child = spawn(command, args, { env, stdio: ['ignore', output, output] });
    this.#running.add(child);
    const ended = new Promise((resolve) => {
      child.on('error', resolve);
      child.on('exit', (code, signal) => {
        this.#running.delete(child);
        resolve(code ?? signal);
      });
    });
    return { child, log, ended };
  }

  /** Waits until `http://HOST:PORT/PATH` answers with 200, and returns the text. */
  async answer(host, port, path) {
    const local = await this.portOf(host, port);
    for (const deadline = Date.now() + patienceMs; Date.now() < deadline; await sleep(pollMs)) {
      const text = await pageOf(local, path, 5000);
      if (text !== undefined) return text;
    }
    throw new Error(`${host}:${port}${path} does not answer: ${endOf(join(this.dirOf(host), 'log'))}`);
  }

  /** Checks that the machines, and no others, are one cluster: each takes a write, and each has the writes of all. */
  async checkCluster(hosts) {
    const clients = [];
    for (const host of hosts) {
      clients.push(await UnaryClient.dial(`http://127.0.0.1:${await this.portOf(host, 2379)}`));
    }
    for (const [i, client] of clients.entries()) await call(client, KV.method.put, { key: utf8(hosts[i]) });
    for (const client of clients) {
      const { count } = await call(client, KV.method.range, { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
      const { members } = await call(client, Cluster.method.memberList, { linearizable: true });
      equal(Number(count), hosts.length);
      equal(members.length, hosts.length);
    }
    for (const client of clients) client.close();
  }

  async stop(members) {
    for (const { child } of members) child.kill('SIGTERM');
    for (const { ended, log } of members) {
      const end = await ended;
      if (end !== 'SIGTERM') throw new Error(`a member ended with ${end}: ${endOf(log)}`);
    }
  }
}

const endOf = (log) => readFileSync(log, 'utf8').slice(-2000);

async function call(client, method, fields) {
  const request = toBinary(method.input, create(method.input, fields));
  return fromBinary(method.output, await client.call(`/${method.parent.typeName}/${method.name}`, request, callMs));
}

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
