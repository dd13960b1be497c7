// Proves: when the leader's real file system is frozen, another member takes over. No write and no lease is lost, and the
// stalled member stays alive but is not ready. Needs Linux and root.
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../harness/cluster.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer } from '../harness/scope.js';
import { SmallDisk } from '../harness/small-disk.js';
import { waitFor } from '../harness/wait.js';

const ttlSeconds = 4;
const stallMs = 2500 * ttlSeconds;

for (const [writers, bytes] of [
  [1, 100],
  [20, 3000],
]) {
  test(`the leader's disk stalls under ${writers} × ${bytes} bytes`, async (t) => {
    const disk = await SmallDisk.mount(t, { megabytes: 1500, type: 'ext4' });
    const cluster = await startCluster(t);
    const [stalled, follower] = cluster.members;
    await stalled.stop();
    const dataDir = join(disk.path, 'data');
    await outputOf(['cp', '-a', stalled.dataDir, dataDir]);
    stalled.dataDir = dataDir;
    await stalled.start().ready();
    const { memberId } = await stalled.connect().maintenance.status();
    const former = await cluster.leader();
    if (former !== stalled) await former.connect().maintenance.moveLeader(memberId);
    await waitFor('the new leader', async () => (await cluster.leader()) === stalled);

    const etcd = follower.connect();
    let [next, acknowledged, isWriting] = [0, 0, true];
    const write = async () => {
      for (; isWriting; acknowledged++) await Promise.all([etcd.put(`k/${next++}`, randomBytes(bytes)), sleep(40)]);
    };
    const writing = Promise.all(Array.from({ length: writers }, write));
    await waitFor('writes', () => acknowledged > 20 * writers);
    for (const member of cluster.members) {
      const lease = await member.connect().lease(ttlSeconds);
      await etcd.put(`holder/${member.name}`, '', { lease });
    }

    // A process that waits for a frozen file system cannot be killed, so the thaw must come first in any case.
    const thaw = () => outputOf(['fsfreeze', '--unfreeze', disk.path]);
    defer(t, () => thaw().catch(() => {}));
    await outputOf(['fsfreeze', '--freeze', disk.path]);
    const before = acknowledged;
    await sleep(stallMs);
    const leader = await cluster.leader();
    const probes = ['/livez', '/readyz'].map((path) =>
      fetch(stalled.url + path, { signal: AbortSignal.timeout(10_000) }),
    );
    const statuses = (await Promise.all(probes)).map(({ status }) => status);
    t.diagnostic(`${acknowledged - before} puts were acknowledged during the stall`);
    const doctor = await run(commandOf('quoratectl', `--endpoints=${follower.endpoint}`, 'doctor'));
    await thaw();
    isWriting = false;
    await writing;

    notEqual(leader.name, stalled.name);
    match(readFileSync(stalled.logFile, 'utf8'), /the disk has stalled; transferring leadership/);
    match(doctor.stdout, /The disk of m1 has stalled/);
    deepEqual(statuses, [200, 503]);
    equal((await etcd.list({ prefix: 'holder/' })).pairs.length, 3);
    await stalled.restart('SIGKILL');
    equal((await stalled.connect().list({ prefix: 'k/' }, { keysOnly: true })).pairs.length, acknowledged);
  });
}
