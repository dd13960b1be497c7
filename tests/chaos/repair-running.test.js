// Proves: a running member repairs a damaged catalog and missing folders in the same process. Where it cannot, or lacks
// the disk space, it says so and names the way out. Needs Linux with namespaces.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { closeSync, cpSync, fstatSync, openSync, renameSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { SmallDisk } from '../harness/small-disk.js';
import { waitFor } from '../harness/wait.js';

const repairsOf = ({ process }) => process.stderr.split('"repaired this member"').length - 1;

const catalogOf = (dataDir) => join(dataDir, 'member', 'snap', 'values', 'catalog');

/** Overwrites the head of every page. */
function damageCatalog(dataDir) {
  const file = openSync(catalogOf(dataDir), 'r+');
  for (let at = 0; at < fstatSync(file).size; at += 4096) writeSync(file, Buffer.alloc(64, 0xa5), 0, 64, at);
  closeSync(file);
}

/** At once, because a member could add a file while `rm` works. */
function removeFolder(t, { dataDir }, folder) {
  const gone = join(tempDir(t), 'gone');
  renameSync(join(dataDir, 'member', folder), gone);
  rmSync(gone, { recursive: true });
}

test('a running member repairs its missing folders in the same process', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=5', '--scrub-interval=0'] });
  const victim = await cluster.leader();
  const other = cluster.members.find((member) => member !== victim).connect({ requestTimeoutMs: 5000 });
  const acknowledged = new Set();
  let next = 0;
  const put = async (bytes) => {
    const key = `key/${next++}`;
    await other.put(key, randomBytes(bytes)).then(
      () => acknowledged.add(key),
      () => {},
    );
  };
  // The next segment of the log is created after a megabyte.
  const cases = {
    snap: [() => removeFolder(t, victim, 'snap'), 10, /snap.*missing/],
    wal: [() => removeFolder(t, victim, 'wal'), 300_000, /"cause":"log".*wal.*missing/],
  };
  for (const [name, [damage, bytes, said]] of Object.entries(cases)) {
    await victim.connect().put('before', name);
    await victim.connect().maintenance.defragment();
    const [before, from] = [repairsOf(victim), victim.process.stderr.length];
    damage();
    await waitFor(`the repair of ${name}`, async () => {
      ok(victim.process.isRunning, victim.process.tail);
      if (!victim.process.stderr.includes('"repairing this member"', from)) await put(bytes);
      return repairsOf(victim) > before;
    });
    match(/"repairing this member".*/.exec(victim.process.stderr.slice(from))[0], said);
    await victim.ready();
  }
  const { pairs } = await victim.connect().list({ prefix: 'key/' }, { keysOnly: true });
  ok(acknowledged.size > 0 && pairs.length >= acknowledged.size);

  // Writes go on into open files, so only the scrub notices these in time.
  await victim.stop();
  victim.flags = ['--scrub-interval=1s'];
  await cluster.start(victim).ready();
  for (const [before, folder] of ['snap/values', 'wal'].entries()) {
    removeFolder(t, victim, folder);
    await waitFor(`the repair of ${folder}`, () => {
      ok(victim.process.isRunning, victim.process.tail);
      return repairsOf(victim) > before;
    });
  }

  await victim.stop();
  damageCatalog(victim.dataDir);
  victim.flags = ['--auto-repair=false'];
  equal(await cluster.start(victim).process.exited, 1);
  match(victim.process.tail, /values\/catalog.*remove --auto-repair=false and restart/);
});

test('a damaged catalog is rewritten in the same process, or repaired after a crash, and nothing is lost', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=5', '--scrub-interval=1s'] });
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  const etcd = leader.connect();
  const keys = [];
  const write = async () => {
    const key = `key/${String(keys.length).padStart(5, '0')}`;
    await etcd.put(key, key, { ttlSeconds: 3600 });
    keys.push(key);
  };
  for (const crashes of [false, true]) {
    await write();
    await victim.connect().get('none');
    await victim.connect().maintenance.defragment();
    if (crashes) await victim.stop('SIGKILL');
    damageCatalog(victim.dataDir);
    if (!crashes) {
      await waitFor('a clean scrub', () =>
        /replacing the damaged catalog.*"damaged-files":0/s.test(victim.process.stderr),
      );
      equal(repairsOf(victim), 0);
      await victim.stop('SIGKILL');
    }
    await write();
    cluster.start(victim);
    if (crashes) await waitFor('the repair', () => repairsOf(victim) > 0);
    await victim.ready();
    const own = victim.connect();
    const { pairs } = await own.list({ prefix: 'key/' });
    deepEqual(
      pairs.map((pair) => pair.text()),
      keys,
    );
    deepEqual(new Set(await own.leases.list()), new Set(await etcd.leases.list()));
    equal(/"repairing this member".*values\/catalog/.test(victim.process.stderr), crashes);
  }
});

test('a lone member names its damage and --despite-damage, and does not blame the disk', async (t) => {
  const member = await startMember(t);
  const client = member.connect({ requestTimeoutMs: 5000, dialTimeoutMs: 5000 });
  await client.put('key', 'value');
  const copy = join(tempDir(t), 'wal');
  cpSync(join(member.dataDir, 'member', 'wal'), copy, { recursive: true });
  removeFolder(t, member, 'wal');
  await client.put('large', randomBytes(1_200_000)).catch(() => {});
  equal(await member.process.exited, 1);
  match(member.process.tail, /is damaged; stopping.*wal.*missing.*--despite-damage/);
  doesNotMatch(member.process.stderr, /the disk failed/);

  renameSync(copy, join(member.dataDir, 'member', 'wal'));
  damageCatalog(member.dataDir);
  equal(await member.start().process.exited, 1);
  match(member.process.tail, /values\/catalog.*--despite-damage/);
});

test('a repair that lacks space says so, and goes on when the data has shrunk', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 32 });
  const cluster = await startCluster(t, { flags: ['--snapshot-count=5'] });
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  const dataDir = join(disk.path, 'data');
  await victim.stop();
  cpSync(victim.dataDir, dataDir, { recursive: true, filter: (path) => !/reserve|\.tmp$|\.wal$/.test(path) });
  victim.flags = [...victim.flags, `--data-dir=${dataDir}`];
  const doctor = async () => (await run(commandOf('quoratectl', 'doctor', `--endpoints=${leader.url}`))).stdout;
  const status = () =>
    fetch(`${victim.url}/quorate/repair`).then(
      async (answer) => (answer.ok ? (await answer.json()).repair : undefined),
      () => undefined,
    );

  // Its log was not copied, and there is no room for a new one.
  disk.fill();
  cluster.start(victim);
  await waitFor('the lack of space', async () => {
    ok(victim.process.isRunning, victim.process.tail);
    return (await status())?.error === 'no space left on device';
  });
  disk.clear();
  await victim.ready();

  const client = leader.connect();
  for (let i = 0; i < 12; i++) await client.put(`old/${i}`, randomBytes(1_000_000));
  await victim.connect().get('none');
  await victim.stop();
  damageCatalog(dataDir);
  cluster.start(victim);
  await waitFor('the lack of space', async () => (await status())?.failure === 'no space left on device');
  const told = await doctor();
  match(told, /does not have enough disk space to repair its data.*compaction --physical \d+/s);
  doesNotMatch(told, /Wait|Out of space/);

  await client.delete({ prefix: 'old/' });
  await client.compact((await client.maintenance.status()).revision, { physical: true });
  await waitFor('the repair', () => repairsOf(victim) === 1);
  ok((await victim.metric('quorate_disk_set_aside_bytes')) > 12e6);
  disk.fill();
  await waitFor('doctor to name the damaged files', async () => /member\/damaged/.test(await doctor()));
});
