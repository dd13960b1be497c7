// Proves: the commands of docs/how-to/moving.md work as they are written, on a real etcd 3.5 or 3.6, and lose no write. Only the
// place of the data directory is changed. A command that the page adds and no test runs is a failure.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { shellBlocksOf } from '../../harness/manual.js';
import { Member } from '../../harness/member.js';
import { addedBy, Reader } from '../../harness/reader.js';
import { waitFor } from '../../harness/wait.js';

const page = shellBlocksOf('moving.md');

/** The page tells the reader to wait for these, or to try them again. */
const isRepeated = (block) => /^quoratectl (endpoint health|member (add|promote|remove)) /.test(block);

/** An operator's shell, in which `etcd` and `etcdutl` are those of one version. */
class Operator {
  #t;
  #reader;
  #written = [];
  /** The member that the next commands are about. */
  member;
  env = {};

  constructor(t, version) {
    this.#t = t;
    this.#reader = new Reader(t, version);
  }

  static async withEtcd(t, version) {
    const operator = new Operator(t, version);
    operator.member = await operator.create('a');
    await operator.type(`etcd "\${FLAGS[@]}"`);
    await operator.writeAndCheck();
    return operator;
  }

  create(name) {
    return Member.create(this.#t, { name, dir: this.#reader.dir });
  }

  /** Pastes a block, and returns its output. A server keeps running, as the process of `at`. */
  async type(block, at = this.member) {
    const words = { '/var/lib/etcd': at.dataDir };
    const before = at.process;
    const output = await this.#reader.paste(block, {
      at,
      via: this.member,
      words,
      env: this.env,
      retries: isRepeated(block),
    });
    if (at.process !== before && at === this.member) await at.ready();
    return output;
  }

  async follow(blocks) {
    let output = '';
    for (const block of blocks) output += await this.type(block);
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
    this.env = { PEER_URL: next.peerUrl };
    const added = addedBy(await this.type(add.replace(' d ', ` ${name} `)));
    this.env = { ...added.variables, NEW_ID: added.id, OLD_ID: id.toString(16) };
    const own = next.allFlags.filter((flag) => /^--(data-dir|listen|advertise)/.test(flag));
    await this.type(`NEW_FLAGS=(${own.join(' ')})\n${start.replace('quorate', program)}`, next);
    await next.ready();
    await this.type(promote);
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
  'in place, and back on a mount point': [
    ['In place', 'Back on a mount point'],
    async (t, forth, back) => {
      const operator = await Operator.withEtcd(t, '3.5');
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
