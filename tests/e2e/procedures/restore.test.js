// Proves: the procedures of docs/how-to/restore.md work as they are printed, and so do the ways in which people restore
// without it: copying a restored folder over the old one, or swapping folders under a running member.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { lockHolder } from '../../../dist/disk/data-dir/data-dir-lock.js';
import { filesIn } from '../../../dist/disk/fixtures/power-failures.js';
import { sessionOf, textOf } from '../../../tools/docs/code-blocks.js';
import { activeOf, folderPlace, restoreFlagsOf, untilSaved } from '../../harness/backup-places.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { stepsOf } from '../../harness/reader.js';
import { waitFor } from '../../harness/wait.js';
import { asRoot, checkRecovered, clusterInUse, restoreCluster, rootOf } from './steps.js';

const steps = (heading, count) => stepsOf('restore.md', heading, count);

/** A cluster that has saved `backup.db`, and has been written to since. */
async function withSnapshot(t, options) {
  const used = await clusterInUse(t, options);
  const [via] = used.members;
  await used.reader.paste('quoratectl snapshot save backup.db', { via, env: asRoot });
  const { revision } = await rootOf(via).put('/app/later', '');
  return { ...used, revision };
}

/** A cluster with a continuous backup, in which `/app/` was deleted after several compactions. */
async function afterDeletion(t, size) {
  const place = folderPlace(t);
  const used = await clusterInUse(t, { size, flags: [...place.flags, '--backup-interval=100ms'] });
  const active = await activeOf(used.members);
  await untilSaved(active);
  const etcd = rootOf(active);
  for (let i = 0; i < 12; i++) await etcd.compact((await etcd.put('churn', randomBytes(1e6))).revision);
  await etcd.put('/app/config', '{"port":80}');
  const { revision } = await etcd.delete({ prefix: '/app/' });
  await untilSaved(active);
  return { ...used, revision, words: { LOCATION: place.name, 4711: String(revision - 1) } };
}
const beforeDeletion = { keys: ['/app/config', '/app/kept'] };

async function checkRevisions(members, oldRevision) {
  const hashes = await Promise.all(members.map((member) => rootOf(member).maintenance.hash()));
  ok(hashes[0].revision > oldRevision + 1e8, 'no revision is used twice');
  const { revision } = hashes.reduce((a, b) => (a.revision < b.revision ? a : b));
  const atOne = await Promise.all(members.map((member) => rootOf(member).maintenance.hash({ revision })));
  equal(new Set(atOne.map(({ hash }) => hash)).size, 1);
}

describe('the page', { concurrency: 2 }, () => {
  test('Restore a cluster from a snapshot file', async (t) => {
    const { cluster, members, reader, revision } = await withSnapshot(t);
    await cluster.stop();
    // A rejected restore has already moved the old data aside, so the second try leaves out the first line.
    await rejects(restoreCluster(reader, members, { 'backup.db': 'missing.db' }), /missing\.db/);
    const [block] = steps('Restore a cluster from a snapshot file', 1);
    const [first, ...others] = members;
    await reader.paste(block.replace(/^.*\n/, ''), { at: first });
    for (const at of others) await reader.paste(block, { at });
    await Promise.all(members.map((member) => member.start().ready()));
    await checkRecovered(members);
    await checkRevisions(members, revision);
  });

  test('a cluster restore stops if DATA_DIR is unset, mistyped or a former directory', async (t) => {
    const { cluster, members, reader, words } = await afterDeletion(t, 1);
    const [at] = members;
    await reader.paste('quoratectl snapshot save backup.db', { via: at, env: asRoot });
    await cluster.stop();
    const former = `${at.dataDir}-former`;
    for (const path of [former, `${former}.old-1700000000`]) mkdirSync(path);
    for (const heading of ['Restore a cluster from a snapshot file', 'Restore a cluster to a point in time'])
      for (const DATA_DIR of [undefined, join(reader.dir, 'typo'), former]) {
        await rejects(reader.paste(steps(heading, 1)[0], { at, words, env: { DATA_DIR } }), /exit status/);
        deepEqual(readdirSync(reader.dir), ['backup.db']);
      }
  });

  test('Restore a cluster to a point in time', async (t) => {
    const { cluster, members, reader, revision, words } = await afterDeletion(t, 3);
    await cluster.stop();
    for (const at of members) await reader.paste(steps('Restore a cluster to a point in time', 1)[0], { at, words });
    await Promise.all(members.map((member) => member.start().ready()));
    await checkRecovered(members, beforeDeletion);
    await checkRevisions(members, revision);
  });

  test('If a member runs etcd', async (t) => {
    const { cluster, members, reader, revision, words } = await afterDeletion(t, 2);
    await cluster.stop();
    await reader.paste(steps('If a member runs etcd', 1)[0], { words });
    Object.assign(members[1], { program: 'etcd', flags: [] });
    const [, bump] = /Add `(--bump-revision .*?)`, because `etcdutl`/.exec(textOf('docs/how-to/restore.md'));
    await restoreCluster(reader, members, { quorateutl: 'etcdutl', 'backup.db': `backup.db ${bump}` });
    await checkRecovered(members, beforeDeletion);
    await checkRevisions(members, revision);
  });

  test('Choose a restore point, and restore deleted keys', async (t) => {
    const { members, reader, revision, words } = await afterDeletion(t, 1);
    const pasting = { via: members[0], words, env: asRoot };
    const [, session] = /^```\n(\$ quoratectl history.*?)^```/ms.exec(textOf('docs/how-to/restore.md'));
    const [history, diff] = sessionOf(session).map(({ command }) => command);
    match(await reader.paste(history, pasting), new RegExp(`revision ${revision} .* /app/config +\\(deleted\\)`));
    match(await reader.paste(diff, pasting), /\/app\/config/);
    const [preview, restore] = steps('Restore deleted keys', 2);
    await reader.paste(preview, pasting);
    await checkRecovered(members, { keys: [] });
    await reader.paste(restore, pasting);
    await checkRecovered(members, beforeDeletion);
  });
});

/** Restores `backup.db` for a member, beside its data directory. */
async function restoreBeside(tool, reader, member) {
  const dataDir = `${member.dataDir}.restored`;
  const flags = restoreFlagsOf({ ...member, dataDir });
  await outputOf(commandOf(tool, 'snapshot', 'restore', join(reader.dir, 'backup.db'), ...flags));
  return dataDir;
}

describe('restores beside the page', { concurrency: 2 }, () => {
  for (const tool of ['etcdutl', 'quorateutl']) {
    test(`what ${tool} has restored is copied over each member of a cluster`, async (t) => {
      const { cluster, members, reader } = await withSnapshot(t, { flags: ['--snapshot-count=3'] });
      await cluster.stop();
      for (const member of members)
        await outputOf(['cp', '-a', `${await restoreBeside(tool, reader, member)}/.`, member.dataDir]);
      await Promise.all(members.map((member) => member.start().ready()));
      await checkRecovered(members);
      for (const { dataDir } of members) ok(existsSync(join(dataDir, 'member', 'before-restore')));
    });
  }

  test('a member with peers refuses a mixed log instead of repairing the restore away', async (t) => {
    const { members, reader } = await withSnapshot(t);
    const [at] = members;
    for (let i = 0; i < 50; i++) await rootOf(at).put('churn', randomBytes(1_400_000));
    await at.stop();
    await outputOf(['cp', '-a', `${await restoreBeside('etcdutl', reader, at)}/.`, at.dataDir]);
    const dataFiles = () => filesIn(at.dataDir).filter((line) => !line.startsWith('member/pid'));
    const files = dataFiles();
    equal(await at.start().process.ended(), 1);
    match(at.process.tail, /mixes two histories.*move .*member out of the way/);
    deepEqual(dataFiles(), files);
  });

  test('a member whose directory is moved away stops serving, but is not restarted before the restore', async (t) => {
    const { members, reader } = await withSnapshot(t, { size: 1 });
    const [at] = members;
    renameSync(join(at.dataDir, 'member'), `${at.dataDir}.aside`);
    await waitFor('the warning', () => /exiting in 30 s/.test(at.process.tail));
    await rejects(fetch(`${at.url}/version`, { signal: AbortSignal.timeout(5000) }), /fetch failed/);
    renameSync(join(await restoreBeside('quorateutl', reader, at), 'member'), join(at.dataDir, 'member'));
    equal(await lockHolder(at.dataDir), undefined);
    ok(at.process.isRunning);
    const beganMs = performance.now();
    await at.stop();
    ok(performance.now() - beganMs < 5000, 'a signal ends the wait');
    await at.start().ready();
    await checkRecovered(members);
  });

  test('a single member waits too if its files go one after the other', async (t) => {
    const [at] = (await withSnapshot(t, { size: 1 })).members;
    rmSync(join(at.dataDir, 'member', 'wal'), { recursive: true });
    await waitFor('the warning', () => /exiting in 30 s/.test(at.process.tail));
    match(at.process.tail, /is damaged; stopping.*wal.*missing.*--despite-damage/);
    await at.stop();
  });

  test('a member that was told to stop does not wait if its files go away meanwhile', async (t) => {
    const { members } = await withSnapshot(t, { size: 1 });
    const [at] = members;
    const beganMs = performance.now();
    const stopped = at.stop();
    rmSync(at.dataDir, { recursive: true, maxRetries: 5 });
    await stopped;
    ok(performance.now() - beganMs < 15_000);
  });

  test('a member whose folder was away for a moment exits as soon as it is back', async (t) => {
    const { members } = await clusterInUse(t, { size: 1 });
    const [at] = members;
    const [own, aside] = [join(at.dataDir, 'member'), `${at.dataDir}.aside`];
    renameSync(own, aside);
    await waitFor('the wait for a restore', () => at.process.tail.includes('no data is in its place'));
    renameSync(aside, own);
    const backMs = Date.now();
    equal(await at.process.ended(), 1);
    ok(Date.now() - backMs < 15_000);
    await at.start().ready();
    await checkRecovered(members, { keys: ['/app/kept'] });
  });

  for (const size of [1, 3]) {
    test(`a member of ${size} stops when a restored folder takes the place of its own`, async (t) => {
      const { members, reader } = await withSnapshot(t, { size });
      const [at] = members;
      const [own, aside] = [join(at.dataDir, 'member'), `${at.dataDir}.aside`];
      const restored = join(await restoreBeside('quorateutl', reader, at), 'member');
      const files = filesIn(restored);
      renameSync(own, aside);
      renameSync(restored, own);
      equal(await at.process.ended(), 1);
      match(at.process.tail, /member was moved, replaced or deleted while the member was running/);
      deepEqual(filesIn(own), files);
      rmSync(own, { recursive: true });
      renameSync(aside, own);
      await at.start().ready();
      await checkRecovered(members, { keys: ['/app/kept', '/app/later'] });
    });
  }
});
