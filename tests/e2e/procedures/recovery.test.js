// Proves: the procedures of docs/how-to/recovery.md work as they are printed, on clusters with users.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { Member } from '../../harness/member.js';
import { stepsOf } from '../../harness/reader.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { addMember, asRoot, checkRecovered, clusterInUse, idOf, restoreCluster, rootOf } from './steps.js';

const steps = (heading, count) => stepsOf('recovery.md', heading, count);
/** A test has no terminal to type the password into. */
const newPassword = { words: { 'passwd root': 'passwd root --interactive=false' }, input: 'new\n' };

/** Restores a file as a single server, and returns that. */
async function serverWith(t, reader, file) {
  const at = await Member.create(t);
  const [restore] = stepsOf('restore.md', 'Restore from a snapshot file', 1);
  const own = `--initial-cluster=${at.initialCluster} --initial-advertise-peer-urls=${at.peerUrl}`;
  const words = {
    'backup.db': `${file} ${own}`,
    'quorate --data-dir': `quorate ${at.allFlags.join(' ')} --data-dir`,
    'new.etcd': at.dataDir,
  };
  await reader.paste(restore, { at, words });
  return at;
}

async function replace(reader, member, via) {
  const [list, remove] = steps('Replace a member', 2);
  await member.stop();
  const [, ID] = new RegExp(`^(\\w+), \\w+, ${member.name},`, 'm').exec(await reader.paste(list, { via, env: asRoot }));
  await reader.paste(remove, { at: member, via, env: { ...asRoot, ID }, retries: true });
  await addMember(reader, member, via);
}

describe('the page', { concurrency: 2 }, () => {
  test('Database space exceeded', async (t) => {
    const { members, reader } = await clusterInUse(t, { size: 1, flags: ['--quota-backend-bytes=4000000'] });
    const etcd = rootOf(members[0]);
    await rejects(async () => {
      for (let i = 0; i < 100; i++) await etcd.put(`old/${i}`, randomBytes(200_000));
    }, /space exceeded/);
    const [remove, free] = steps('Database space exceeded', 2);
    for (const block of [remove, free, free]) await reader.paste(block, { via: members[0], env: asRoot });
    for (let i = 0; i < 10; i++) await etcd.put(`new/${i}`, randomBytes(200_000));
    await checkRecovered(members);
  });

  test('Damaged files, and their salvage', async (t) => {
    const { members, reader } = await clusterInUse(t, { size: 1 });
    const [at] = members;
    await at.stop();
    const [verify] = steps('Damaged files', 1);
    match(await reader.paste(verify, { at }), /no damage found/);
    rmSync(join(at.dataDir, 'member', 'wal'), { recursive: true });
    await rejects(reader.paste(verify, { at }), /log/);
    await reader.paste(steps('Salvage a damaged directory', 1)[0], { at });
    await checkRecovered([await serverWith(t, reader, 'rescued.db')]);
  });

  test('Replace a member', async (t) => {
    const { members, reader } = await clusterInUse(t);
    await replace(reader, members[2], members[0]);
    await checkRecovered(members);
  });

  test('Quorum lost', async (t) => {
    const { cluster, members, reader } = await clusterInUse(t);
    const at = await cluster.leader();
    const lost = members.filter((member) => member !== at);
    for (const member of lost) await member.stop('SIGKILL');
    const [status, force] = steps('Quorum lost', 2);
    match(await reader.paste(status, { env: { ...asRoot, URLS_OF_THE_SURVIVORS: at.url } }), /RAFT INDEX/);
    await at.stop();
    await reader.paste(force, { at });
    await checkRecovered([at]);
    await at.restart();
    rmSync(lost[0].dataDir, { recursive: true });
    await addMember(reader, lost[0], at);
    await checkRecovered([at, lost[0]]);
  });

  test('A peer reports a removal', async (t) => {
    const { members, reader } = await clusterInUse(t);
    const [via, , at] = members;
    await rootOf(at).put('/app/latest', '');
    const id = await idOf(via, at);
    await at.stop();
    await waitFor('the removal', () =>
      rootOf(via)
        .cluster.remove(BigInt(`0x${id}`))
        .then(
          () => true,
          () => false,
        ),
    );
    at.flags = [...at.flags, '--replace-lost-member', '--rejoin-after-removal'];
    at.start();
    await waitFor('the old data to be moved', () => existsSync(join(at.dataDir, 'member', 'replaced')));
    await reader.paste(steps('A peer reports a removal', 1)[0], { at });
    await checkRecovered([await serverWith(t, reader, 'replaced.db')], { keys: ['/app/kept', '/app/latest'] });
  });

  test('Start again without the data', async (t) => {
    const { cluster, members, reader } = await clusterInUse(t);
    await cluster.stop();
    const [start] = steps('Start again without the data', 1);
    for (const at of members) await reader.paste(start, { at, env: { NEW_TOKEN: 'second' } });
    for (const member of members) {
      await member.ready();
      deepEqual((await member.connect().list({ prefix: '/app/' })).pairs, []);
      await member.connect().put('written', '');
      equal((await member.connect().cluster.members()).length, 3);
    }
  });

  test('Lost root password, with a certificate', async (t) => {
    const { members, reader } = await clusterInUse(t);
    const certificates = new Certificates(tempDir(t));
    certificates.issue('root');
    const [old] = members;
    const { url, port } = await Member.create(t, { name: 'tls', certificates });
    const own = { 'cert-file': 'tls.crt', 'key-file': 'tls.key', 'trusted-ca-file': 'authority.crt' };
    old.flags = [
      ...old.flags,
      `--listen-client-urls=${old.url},https://127.0.0.1:${port}`,
      '--client-cert-auth',
      ...Object.entries(own).map(([flag, name]) => `--${flag}=${certificates.path(name)}`),
    ];
    await old.restart();
    for (const [to, from] of Object.entries({
      'ca.crt': 'authority.crt',
      'root.crt': 'root.crt',
      'root.key': 'root.key',
    }))
      copyFileSync(certificates.path(from), join(reader.dir, to));
    await reader.paste(steps('Lost root password', 1)[0], { ...newPassword, env: { HTTPS_URL: url } });
    await checkRecovered(members, { password: 'new' });
  });

  test('Lost root password, without a certificate', async (t) => {
    const { cluster, members, reader } = await clusterInUse(t);
    const leader = await cluster.leader();
    await rootOf(leader).put('/app/latest', '');
    for (const member of [...members.filter((each) => each !== leader), leader]) await member.stop();
    const [save, enable] = steps('Without a certificate', 2);
    await reader.paste(save, { at: leader });
    await restoreCluster(reader, members, { 'backup.db': 'backup.db --without-auth' });
    ok(await leader.connect().get('/app/kept'));
    await reader.paste(enable, { ...newPassword, via: leader });
    await checkRecovered(members, { keys: ['/app/kept', '/app/latest'], password: 'new' });
  });
});
