// Proves, for a folder and for SeaweedFS: under writes, with the member that backs up killed and the store away, the
// backup stays one chain, and restores to random revisions equal the cluster at those revisions. Damaged, missing and
// foreign files give a clear error.
//
// BACKUP_AWAY_SECONDS (60), BACKUP_RESTORES (20) and BACKUP_SEED change the run.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { chainFiles } from '../../../dist/backup/fixtures/memory-store.js';
import { wholeOf } from '../../../dist/backup/store/object-store.js';
import { Random } from '../../../dist/base/random.js';
import { connect } from '../../../dist/client/index.js';
import {
  activeOf,
  bucketPlace,
  contentOf,
  ctlJson,
  folderPlace,
  untilSaved,
  untilVerified,
} from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { defer, tempDir } from '../../harness/scope.js';
import { startSeaweed } from '../../harness/seaweedfs.js';
import { waitFor } from '../../harness/wait.js';

const awayMs = 1000 * Number(process.env.BACKUP_AWAY_SECONDS ?? 60);
const restores = Number(process.env.BACKUP_RESTORES ?? 20);
const seed = Number(process.env.BACKUP_SEED ?? Date.now() % 1e9);

const places = {
  'a folder': async (t) => folderPlace(t),
  SeaweedFS: async (t) => bucketPlace(t, await startSeaweed(t), 'some prefix+ü/etcd'),
};

for (const [kind, open] of Object.entries(places)) {
  test(`${kind}: no gap after a kill and an outage (seed ${seed})`, async (t) => {
    const random = new Random(seed);
    const place = await open(t);
    // The entries of the outage are soon gone from raft's memory.
    const small = ['--snapshot-count=100', '--snapshot-catchup-entries=50000'];
    const schedule = ['--backup-interval=500ms', '--backup-snapshot-interval=20s', '--backup-verify-interval=30s'];
    const cluster = await startCluster(t, { flags: [...place.flags, ...small, ...schedule] });
    await untilSaved(cluster.members[0]);
    const load = startLoad(t, cluster, random);
    await load.writes(300);

    const first = await activeOf(cluster.members);
    await first.stop('SIGKILL');
    const survivors = cluster.members.filter((member) => member !== first);
    const second = await activeOf(survivors);
    await cluster.start(first).ready();
    await load.writes(300);

    place.leave();
    const before = load.count;
    await sleep(awayMs / 2);
    await second.stop('SIGKILL');
    await cluster.start(second).ready();
    await sleep(awayMs / 2);
    await load.writes(100);
    const savedSeconds = await first.metric('quorate_backup_last_success_timestamp_seconds');
    ok(savedSeconds < (Date.now() - awayMs + 1000) / 1000, 'the metric shows the outage');
    t.diagnostic(`${load.count - before} writes while the store was away`);
    place.comeBack();
    await load.writes(300);
    await untilSaved(first);
    await untilVerified(first);
    await load.stop();
    await untilSaved(first);
    await activeOf(cluster.members);

    const chains = await place.chains();
    equal(chains.length, 1, JSON.stringify(chains));
    const [{ ranges, snapshots, changeFiles }] = chains;
    const { revision } = (await ctlJson(first, 'get', 'none')).header;
    deepEqual(
      ranges.map(({ from, to }) => [from.revision, to.revision]),
      [[1, revision]],
    );
    for (let i = 0; i < restores; i++) {
      const wanted = 2 + random.below(revision - 1);
      const restored = await place.restored([`--revision=${wanted}`]);
      deepEqual(await contentOf(restored), await contentOf(first, `--rev=${wanted}`), `revision ${wanted}`);
      await restored.stop('SIGKILL');
    }
    t.diagnostic(
      `${restores} restores of ${revision} revisions, from ${snapshots.length} snapshots and ${changeFiles} files`,
    );

    for (const member of cluster.members) await member.stop();
    await refusesBadFiles(t, place);
  });
}

/** Puts, deletes, transactions and leases, a few hundred a second. Failed calls are skipped. */
function startLoad(t, cluster, random) {
  const etcd = connect(cluster.members.map(({ url }) => url));
  defer(t, () => etcd.close());
  const key = () => `k/${random.below(10)}/${random.below(30)}`;
  const value = () => `${random.below(1e9)}`.repeat(random.below(20));
  const actions = [
    ...Array.from({ length: 12 }, () => () => etcd.put(key(), value())),
    () => etcd.delete(key()),
    () => etcd.delete({ prefix: `k/${random.below(10)}/1` }),
    () => etcd.stm(async (stm) => stm.put(etcd.at(key()), `${await stm.get(etcd.at(key()))}!`.slice(-100))),
    () => etcd.put(key(), value(), { ttlSeconds: 2 + random.below(3) }),
  ];
  let isRunning = true;
  const load = {
    count: 0,
    async writes(more) {
      const wanted = load.count + more;
      await waitFor(`${more} writes`, () => load.count >= wanted);
    },
    async stop() {
      isRunning = false;
      await Promise.all(writers);
      await waitFor(
        'the leases to end',
        async () => !(await ctlJson(cluster.members[0], 'lease', 'list')).leases?.length,
      );
    },
  };
  const writers = [0, 1].map(async () => {
    while (isRunning) {
      await actions[random.below(actions.length)]().then(
        () => load.count++,
        (error) => ok(error.name !== 'TypeError', error.stack),
      );
      await sleep(10);
    }
  });
  defer(t, () => {
    isRunning = false;
  });
  return load;
}

async function refusesBadFiles(t, place) {
  const { store } = place.repository;
  const put = (path, bytes) => store.put(path, [bytes], bytes.length);
  const [{ name, snapshots, changes }] = await chainFiles(place.repository);
  // Files that two members wrote can stand in for each other.
  const isNeeded = (file) =>
    changes.every((other) => other === file || other.index < file.first || other.first > file.index);
  const victim = changes.find((file, i) => i > 1 && isNeeded(file) && file.revision > changes[i - 1].revision + 1);
  const base = snapshots.findLast(({ index }) => index < victim.first);
  const dataDir = join(tempDir(t), 'new.etcd');
  const refuses = async (path, ...patterns) => {
    for (const args of [['restore', `--revision=${victim.revision - 1}`, `--data-dir=${dataDir}`], ['verify']]) {
      const { code, stderr } = await place.tool(...args);
      equal(code, 1, stderr);
      for (const pattern of patterns) match(stderr, pattern);
      ok(stderr.includes(path) && !/\n\s+at /.test(stderr) && !existsSync(dataDir), stderr);
    }
  };

  for (const { path } of [victim, base]) {
    const good = await wholeOf(store.get(path));
    await put(path, Buffer.from(good).fill(good[good.length >> 1] ^ 1, good.length >> 1, (good.length >> 1) + 1));
    if (path === victim.path || base === snapshots[0]) await refuses(path, /is damaged: checksum mismatch/);
    await put(path, good);
  }
  const good = await wholeOf(store.get(victim.path));
  await put(victim.path, await wholeOf(store.get(changes[1].path)));
  await refuses(victim.path, /is the wrong file/);
  await store.remove(victim.path);
  await refuses(name, /a file is missing/, new RegExp(`log entries ${victim.first} to ${victim.index}`));
  await put(victim.path, good);

  await put(`${name}/changes/notes.txt`, Buffer.from('not ours'));
  const { code, stderr } = await place.tool('verify');
  equal(code, 0, stderr);
  match(stderr, /notes\.txt is not part of a backup/);
}
