/** Data directories of a Go etcd: a small one for the command lines, and a large one that moves to Quorate and back. */
import { deepEqual } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { base64, call, putKeys } from '../../../dist/cli/fixtures/filled-directory.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { processScope } from '../../harness/scope.js';

const leases = 200;

/** Runs a server of either kind on a directory while `use` talks to it. */
async function serving(program, dataDir, use, signal) {
  const flags = ['--snapshot-count=500', '--quota-backend-bytes=8589934592', '--log-level=error'];
  const server = await startMember(processScope, { program, dataDir, flags });
  try {
    return await use(server.url);
  } finally {
    await server.stop(signal);
  }
}

/** Leases, users and keys, with a history that is partly compacted. */
async function fill(url, count) {
  for (let id = 1; id <= leases; id++)
    await call(url, 'lease/grant', { ID: String(id * 1000), TTL: String(5000 + id) });
  await call(url, 'kv/put', { key: base64('leased'), value: base64('x'), lease: '7000' });
  for (const name of ['reader', 'writer']) {
    await call(url, 'auth/role/add', { name });
    const perm = {
      permType: name === 'reader' ? 'READ' : 'WRITE',
      key: base64('/config/'),
      range_end: base64('/config0'),
    };
    await call(url, 'auth/role/grant', { name, perm });
    await call(url, 'auth/user/add', { name: `a-${name}`, password: 'secret' });
    await call(url, 'auth/user/grant', { user: `a-${name}`, role: name });
  }
  const part = count / 10;
  await Promise.all(Array.from({ length: 10 }, (_, i) => putKeys(url, part, 0, i * part)));
  await putKeys(url, part, 1);
  await call(url, 'kv/deleterange', { key: base64('/config/70'), range_end: base64('/config/71') });
  await call(url, 'kv/compaction', { revision: String(count / 100 + 3), physical: true });
  await putKeys(url, 500, 2);
}

/** Everything that must not change when a member moves, at one revision. */
async function stateOf(url, revision) {
  const { header, count } = await call(url, 'kv/range', {
    key: base64('\0'),
    range_end: base64('\0'),
    count_only: true,
    revision,
  });
  const at = revision ?? header.revision;
  const hash = await call(url, 'maintenance/hashkv', { revision: at });
  const { leases: found } = await call(url, 'lease/leases', {});
  const ids = found.map(({ ID }) => ID).sort();
  const leased = await call(url, 'lease/timetolive', { ID: '7000', keys: true });
  const users = await call(url, 'auth/user/list', {});
  const roles = await Promise.all(users.users.map((name) => call(url, 'auth/user/get', { name })));
  const permissions = await Promise.all(['reader', 'writer'].map((role) => call(url, 'auth/role/get', { role })));
  const state = {
    count,
    hash: [hash.hash, hash.compact_revision],
    ids,
    leased: [leased.grantedTTL, leased.keys],
    users: users.users,
    roles: roles.map((each) => each.roles),
    permissions: permissions.map(({ perm }) => perm),
    member: [header.cluster_id, header.member_id],
  };
  return { revision: at, state };
}

/** The stream ends with the file's digest. */
async function snapshotOf(url) {
  const answer = await fetch(`${url}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
  const lines = (await answer.text()).split('\n').filter((line) => line !== '');
  return Buffer.concat(lines.map((line) => Buffer.from(JSON.parse(line).result.blob ?? '', 'base64')));
}

/** Prints how long the command took. */
async function quorateutl(...args) {
  const [beganMs, before] = [performance.now(), cpuSecondsOfChildren()];
  await outputOf(commandOf('quorateutl', ...args));
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  const cpu = (cpuSecondsOfChildren() - before).toFixed(1);
  console.log(`quorateutl ${args[0]}: ${seconds} s, ${cpu} s of CPU`);
}

/** Linux counts the time of processes that have ended, in hundredths of a second. */
function cpuSecondsOfChildren() {
  const [, , , , , , , , , , , , , user, system] = readFileSync('/proc/self/stat', 'utf8').split(') ')[1].split(' ');
  return (Number(user) + Number(system)) / 100;
}

export class DataDirectories {
  #work;

  constructor(work) {
    this.#work = work;
    this.small = join(work, 'small.etcd');
    this.snapshot = join(work, 'saved.db');
  }

  static async make(work) {
    const made = new DataDirectories(work);
    await serving('etcd', made.small, async (url) => {
      await fill(url, 1000);
      writeFileSync(made.snapshot, await snapshotOf(url));
    });
    return made;
  }

  /**
   * The hash, the leases and the users must be the same at each step. The servers are killed, so that their logs have more
   * than their values.
   */
  async moveThereAndBack(keys) {
    const at = (name) => join(this.#work, name);
    const before = await serving(
      'etcd',
      at('go.etcd'),
      async (url) => {
        await fill(url, keys);
        return stateOf(url);
      },
      'SIGKILL',
    );
    const compare = async (url) => deepEqual((await stateOf(url, before.revision)).state, before.state);
    await quorateutl('verify', '--data-dir', at('go.etcd'));
    await quorateutl('adopt', at('go.etcd'), '--data-dir', at('ours.etcd'));
    const ours = async (url) => {
      await compare(url);
      await putKeys(url, 1000, 3);
      return stateOf(url);
    };
    const between = await serving('quorate', at('ours.etcd'), ours, 'SIGKILL');
    await quorateutl('verify', '--data-dir', at('ours.etcd'));
    await quorateutl('export', at('ours.etcd'), '--data-dir', at('back.etcd'));
    await serving('etcd', at('back.etcd'), async (url) => {
      await compare(url);
      deepEqual((await stateOf(url, between.revision)).state, between.state);
      await putKeys(url, 100, 4);
    });
    console.log(`${keys} keys, ${leases} leases and their users moved from Go to Quorate and back`);
  }
}
