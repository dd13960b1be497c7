// Proves: members of the last release and of this version apply each entry alike, also v2 writes and password hashes in
// wrapped base64, while members of both join.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { Member } from '../harness/member.js';
import { releasedProgram as old } from '../harness/releases.js';
import { call, logIn } from '../harness/stored-state.js';

const flags = ['--bcrypt-cost=4', '--enable-v2', '--strict-reconfig-check=false'];
/** The hash of "hunter2", as the program `base64` prints it. */
const wrapped = `${btoa('$2a$04$rin51HNnKSMeD1i1uYui7OHFi4xj7YDuoOUr7mo.73I.2tRXhPyia').replace(/.{76}/, '$&\n')}\n`;

async function enableAuth({ url }) {
  for (const name of ['root', 'app']) await call(url, 'userAdd', { name, password: 'secret' });
  await call(url, 'userGrantRole', { user: 'root', role: 'root' });
  await call(url, 'authEnable');
}

const setWrapped = async ({ url }) =>
  call(url, 'userChangePassword', { name: 'app', hashedPassword: wrapped }, await logIn(url));

async function writeKeys(member, prefix) {
  const token = await logIn(member.url);
  for (let i = 0; i < 5; i++) await call(member.url, 'put', { key: btoa(`${prefix}/${i}`) }, token);
}

async function stateOf({ url }) {
  const token = await logIn(url);
  const { count } = await call(url, 'range', { key: 'AA==', range_end: 'AA==' }, token);
  const accepts = (password) =>
    call(url, 'authenticate', { name: 'app', password }).then(
      () => password,
      () => [],
    );
  return {
    count,
    hash: (await call(url, 'hashKV', {}, token)).hash,
    authRevision: (await call(url, 'authStatus', {}, token)).authRevision,
    passwords: (await Promise.all(['secret', 'hunter2'].map(accepts))).flat(),
    v2: await (await fetch(`${url}/v2/keys/?recursive=true&sorted=true`, { headers: { authorization: token } })).text(),
  };
}

test('a cluster keeps equal data through a rolling upgrade and joins, with v2 writes and changes of passwords', async (t) => {
  const cluster = await startCluster(t, { programs: [old, old, old], flags });
  const [first, second, third] = cluster.members;
  await enableAuth(first);
  const allEqual = async (expected) => {
    const [state, ...others] = await Promise.all(cluster.members.map(stateOf));
    for (const other of others) deepEqual(other, state);
    deepEqual([state.count, state.passwords], expected);
    return state;
  };
  await third.stop('SIGKILL');
  await cluster.leader();
  await writeKeys(first, 'missed');
  third.program = 'quorate';
  await third.start().ready();
  await writeKeys(second, 'mixed');
  await allEqual(['10', ['secret']]);

  const token = await logIn(first.url);
  let written = 0;
  for (const program of ['quorate', old]) {
    const joining = await Member.create(t, { program, name: `new${cluster.members.length}`, flags });
    let isJoining = true;
    const write = async (member) => {
      const headers = { authorization: token };
      do {
        const answer = await fetch(`${member.url}/v2/keys/line?value=a`, { method: 'POST', headers });
        equal(answer.status, 201, await answer.text());
        written++;
        await setWrapped(third);
      } while (isJoining);
    };
    const join = async () => {
      await call(first.url, 'memberAdd', { peerURLs: [joining.peerUrl] }, token);
      await cluster.join(joining).ready();
    };
    await Promise.all([write(first), write(third), join().finally(() => (isJoining = false))]);
  }
  const { v2 } = await allEqual(['10', ['hunter2']]);
  equal(JSON.parse(v2).node.nodes[0].nodes.length, written);
  for (const member of cluster.members) equal(await member.metric('quorate_repairs_total'), 0);
});
