// Proves: the commands of docs/how-to/moving.md work as they are written, on a real etcd 3.5 or 3.6, and lose no write. Only the
// place of the data directory is changed. A command that the page adds and no test runs is a failure.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { shellWord } from '../../../dist/base/shell-word.js';
import { Member } from '../../harness/member.js';
import { run, TestProcess } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

/** The commands below each heading. */
const page = new Map(
  readFileSync(join(root, 'docs', 'how-to', 'moving.md'), 'utf8')
    .split(/^#+ /m)
    .map((section) => [
      section.split('\n')[0],
      [...section.matchAll(/^```sh\n(.*?)\n```$/gms)].flatMap(([, block]) => block.split('\n')),
    ]),
);

/** The page tells the reader to wait for these, or to try them again. */
const isRepeated = (line) => / (endpoint health|member (add|promote|remove)) /.test(line);

/** An operator's shell, in which `etcd` and `etcdutl` are those of one version. */
class Operator {
  #t;
  #programs;
  #written = [];
  /** The member that the next commands are about. */
  member;
  env = {};

  constructor(t, version) {
    this.#t = t;
    this.#programs = tempDir(t);
    this.dir = tempDir(t);
    for (const name of ['etcd', 'etcdutl', 'quorate', 'quoratectl', 'quorateutl']) {
      const command = commandOf(name.startsWith('etcd') ? `${name}-${version}` : name).map(shellWord);
      writeFileSync(join(this.#programs, name), `#!/bin/sh\nexec ${command.join(' ')} "$@"\n`, { mode: 0o755 });
    }
  }

  static async withEtcd(t, version) {
    const operator = new Operator(t, version);
    operator.member = await operator.create('a');
    await operator.type(`etcd "\${FLAGS[@]}"`);
    await operator.writeAndCheck();
    return operator;
  }

  create(name) {
    return Member.create(this.#t, { name, dir: this.dir });
  }

  flagsOf({ name, dataDir, url, peerUrl, metricsPort }) {
    const urls = `--listen-client-urls=${url} --advertise-client-urls=${url} --listen-peer-urls=${peerUrl}`;
    const own = `--data-dir=${dataDir} ${urls} --listen-metrics-urls=http://127.0.0.1:${metricsPort}`;
    return {
      own,
      all: `${own} --name=${name} --initial-advertise-peer-urls=${peerUrl} --initial-cluster=${name}=${peerUrl}`,
    };
  }

  /** Runs a line, and returns its output. A server keeps running, as the process of `server`. */
  async type(line, server = this.member) {
    const { name, url, peerUrl, initialCluster, dataDir } = this.member;
    const env = {
      PATH: `${this.#programs}:${process.env.PATH}`,
      ETCDCTL_ENDPOINTS: url,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      FLAGS: this.flagsOf(this.member).all,
      NAME: name,
      PEER_URL: peerUrl,
      CLUSTER: initialCluster,
      ...this.env,
    };
    const arrays = 'FLAGS=($FLAGS) NEW_FLAGS=($NEW_FLAGS)';
    const command = ['bash', '--norc', '-c', `${arrays}; exec ${line.replaceAll('/var/lib/etcd', dataDir)}`];
    if (/^(etcd|quorate) /.test(line)) {
      server.process = new TestProcess(command, { env, cwd: this.dir });
      return server.ready();
    }
    return waitFor(line, async () => {
      const { code, stdout, stderr } = await run(command, { env, cwd: this.dir });
      if (code !== 0 && isRepeated(line)) return sleep(1000, false);
      equal(code, 0, `${line}\n${stdout}${stderr}`);
      return stdout;
    });
  }

  async follow(lines) {
    let output = '';
    for (const line of lines) output += (await this.type(line)) ?? '';
    return output;
  }

  /** Writes one more key, and checks that all earlier ones are there. */
  async writeAndCheck(program = 'etcd') {
    equal((await this.member.series('quorate_heap_used_bytes')).length > 0, program === 'quorate');
    const etcd = this.member.connect({ requestTimeoutMs: 5000 });
    const key = `key/${this.#written.length}`;
    this.#written.push(key);
    await waitFor('a write', () => etcd.put(key, '').catch(() => false));
    const { pairs } = await etcd.list({ prefix: 'key/' });
    deepEqual(
      pairs.map((pair) => pair.key),
      this.#written,
    );
    await etcd.close();
  }

  async changeInPlace(lines, program) {
    await this.member.stop();
    await this.follow(lines);
    await this.writeAndCheck(program);
  }

  async replaceLive([add, start, promote, remove], program, name) {
    const [old, next] = [this.member, await this.create(name)];
    const [{ id }] = await old.connect().cluster.members();
    this.env = { PEER_URL: next.peerUrl, NEW_FLAGS: this.flagsOf(next).own, OLD_ID: id.toString(16) };
    const printed = await this.type(add.replace(' d ', ` ${name} `));
    for (const [, variable, value] of printed.matchAll(/^(ETCD_\w+)="(.*)"$/gm)) this.env[variable] = value;
    this.env.NEW_ID = /^Member +(\w+) added/.exec(printed)[1];
    // A learner is not healthy before it is promoted.
    await Promise.all([this.type(start.replace('quorate', program), next), this.type(promote)]);
    this.member = next;
    await this.type(remove);
    await old.stop();
    this.env = {};
    await this.writeAndCheck(program);
  }
}

const clusterVersionAt = async ({ url }) => (await (await fetch(`${url}/version`)).json()).etcdcluster;

/** Each has the headings whose commands it follows, and gets those commands. */
const walks = {
  'in place, and back': [
    ['Check first', 'In place', 'Back in place'],
    async (t, check, forth, back) => {
      const operator = await Operator.withEtcd(t, '3.5');
      match(await operator.follow(check), /^1 member, cluster version 3.5.\n\nReady to migrate/);
      await operator.changeInPlace(forth, 'quorate');
      await operator.changeInPlace(back, 'etcd');
    },
  ],
  'by live replacement, and back': [
    ['By live replacement'],
    async (t, lines) => {
      const operator = await Operator.withEtcd(t, '3.5');
      await operator.replaceLive(lines, 'quorate', 'd');
      await operator.replaceLive(lines, 'etcd', 'e');
    },
  ],
  'by a backup, and back': [
    ['By a backup', 'Back by a backup'],
    async (t, [save, ...forth], back) => {
      const operator = await Operator.withEtcd(t, '3.5');
      await operator.type(save);
      await operator.changeInPlace(forth, 'quorate');
      await operator.type(save);
      await operator.changeInPlace(back, 'etcd');
    },
  ],
  'finalized, and back to 3.6': [
    ['In place', 'Finalize the move', 'Back from version 3.7', 'Back in place'],
    async (t, forth, finalize, downgrade, back) => {
      const operator = await Operator.withEtcd(t, '3.6');
      await operator.changeInPlace(forth, 'quorate');
      await operator.follow(finalize);
      equal(await clusterVersionAt(operator.member), '3.7.0');
      ok(!existsSync(join(operator.member.dataDir, 'member', 'etcd-original')));
      await operator.follow(downgrade);
      const status = () => operator.type('quoratectl endpoint status --cluster -w json');
      await waitFor('the older storage version', async () => (await status()).includes('"storageVersion":"3.6.0"'));
      await operator.changeInPlace(back, 'etcd');
    },
  ],
};

test('every section with commands is followed', () => {
  // tests/e2e/vm/systemd.test.js follows these.
  const underSystemd = ['Under systemd', 'Back under systemd', "Switch to Quorate's unit"];
  const followed = new Set([...Object.values(walks).flatMap(([headings]) => headings), ...underSystemd]);
  deepEqual(new Set([...page.keys()].filter((heading) => page.get(heading).length > 0)), followed);
});

describe('the page', { concurrency: 2 }, () => {
  for (const [name, [headings, walk]] of Object.entries(walks))
    test(name, (t) => walk(t, ...headings.map((heading) => page.get(heading))));
});
