/**
 * Runs members of both kinds, which are told where to find each other by their flags, and reads their log lines. Other
 * programs that log in the same way are a `Program`.
 */

import { deepEqual, equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { freePort } from '../../../bench/servers.js';
import { Channel } from '../../../dist/client/channel/channel.js';
import { clusterService, kvService } from '../../../dist/gen/api.js';
import { root } from '../../../tools/run.js';
import { goProgram } from '../../harness/programs.js';

export const kinds = ['etcd', 'quorate'];
const patienceMs = 120_000;
/** Lines with the reason for which a member does not start. */
const verdicts = [
  'discovery failed to join cluster',
  'failed to bootstrap; discovery token was already used',
  'do not reuse discovery token; generate a new one to bootstrap a cluster',
  'discovery failed',
];

const running = new Set();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130));
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** A process whose log lines are JSON. */
export class Program {
  /** Objects as they were logged. */
  lines = [];
  #child;
  #ended;
  #heard = () => {};
  #log;

  /** Its output is appended to the file `log`. `env` is added to the environment. */
  constructor([command, args], { log, env }) {
    this.#log = log;
    const child = spawn(command, args, { stdio: ['ignore', 'ignore', 'pipe'], env: { ...process.env, ...env } });
    this.#child = child;
    running.add(child);
    child.stderr.pipe(createWriteStream(log, { flags: 'a' }));
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (line.startsWith('{')) this.lines.push(JSON.parse(line));
      this.#heard();
    });
    this.#ended = new Promise((resolve) => {
      child.on('close', (code, signal) => {
        running.delete(child);
        resolve(code ?? signal);
        this.#heard();
      });
    });
  }

  get pid() {
    return this.#child.pid;
  }

  /** Resolves to the first line with this message that is as it should be. */
  async says(msg, fits = () => true) {
    const late = setTimeout(() => this.#child.kill('SIGKILL'), patienceMs);
    for (;;) {
      const line = this.lines.find((each) => each.msg === msg && fits(each));
      if (line !== undefined || !running.has(this.#child)) clearTimeout(late);
      if (line !== undefined) return line;
      if (!running.has(this.#child)) throw new Error(`no "${msg}" in ${this.#log}`);
      await new Promise((resolve) => {
        this.#heard = resolve;
      });
    }
  }

  /** Resolves to the exit code and the reasons of a member that does not start. */
  async refusal() {
    const late = setTimeout(() => this.#child.kill('SIGKILL'), patienceMs);
    const code = await this.#ended;
    clearTimeout(late);
    const said = this.lines.filter(({ msg }) => verdicts.includes(msg));
    return { code, said: said.map(({ level, msg, error }) => [level, msg, error].filter(Boolean).join(': ')) };
  }

  /** Resolves to the exit code or signal. */
  stop() {
    this.#child.kill('SIGTERM');
    return this.#ended;
  }
}

export class Member extends Program {
  /**
   * `dir` is inside `work`. `schemes` are those of the URLs for clients and for members. `peerHost` is
   * how other members reach it. `env` is added to the environment.
   */
  static async start(
    kind,
    { work, name, dir = name, flags, schemes = ['http', 'http'], peerHost = '127.0.0.1', env, ...ports },
  ) {
    const { port = await freePort(), peerPort = await freePort() } = ports;
    const url = `${schemes[0]}://127.0.0.1:${port}`;
    const peerUrl = `${schemes[1]}://${peerHost}:${peerPort}`;
    const args = [
      `--name=${name}`,
      `--data-dir=${join(work, `${dir}.data`)}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${schemes[1]}://127.0.0.1:${peerPort}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      // On a busy machine, a leader with the usual timeout may lose its followers.
      '--election-timeout=3000',
      ...flags,
    ];
    const command = kind === 'etcd' ? [goProgram('cluster/discovery'), args] : [process.execPath, [quorate, ...args]];
    const member = new Member(command, { log: join(work, `${dir}.log`), env });
    return Object.assign(member, { ports: { port, peerPort }, url, peerUrl });
  }

  ready() {
    return this.says('ready to serve client requests');
  }
}

export const quorate = join(root, 'bin', 'quorate.js');

/** Makes some calls and closes the connection. `access` is a `ClusterAccess`. */
export async function withCluster(access, use) {
  const client = new Channel(access);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

/** Starts one member of each kind, and returns why they refuse. `flagsOf` is called for each. */
export async function refusals(label, flagsOf, options) {
  const found = {};
  for (const kind of kinds) {
    const name = `${label}-${kind}`;
    const member = await Member.start(kind, { name, ...options, dir: name, flags: await flagsOf(kind) });
    found[kind] = await member.refusal();
  }
  return found;
}

/** All members know each other, and each sees what was written through the others. */
export async function checkCluster(members) {
  const key = Buffer.from('key');
  let version;
  for (const { url } of members) {
    await withCluster({ endpoints: [url] }, async (client) => {
      const list = await client.call(clusterService.memberList, {});
      const urls = list.members.flatMap(({ peerURLs }) => peerURLs);
      deepEqual(urls.sort(), members.map(({ peerUrl }) => peerUrl).sort());
      const found = (await client.call(kvService.range, { key })).kvs[0]?.version ?? 0;
      equal(found, version ?? found);
      await client.call(kvService.put, { key });
      version = found + 1;
    });
  }
}
