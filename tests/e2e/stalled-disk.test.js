// Proves: a leader whose real file system is frozen keeps sending heartbeats, so the term does not change, and no write
// is lost. Needs Linux and root.
import { equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../harness/cluster.js';
import { outputOf } from '../harness/processes.js';
import { defer } from '../harness/scope.js';
import { SmallDisk } from '../harness/small-disk.js';
import { waitFor } from '../harness/wait.js';

const electionTimeoutMs = 2000;
/** A follower campaigns after one to two election timeouts. */
const stallMs = 4 * electionTimeoutMs;

for (const [writers, bytes] of [
  [1, 100],
  [20, 3000],
]) {
  test(`the leader's disk stalls under ${writers} × ${bytes} bytes`, async (t) => {
    const disk = await SmallDisk.mount(t, { megabytes: 1500, type: 'ext4' });
    const cluster = await startCluster(t, { flags: [`--election-timeout=${electionTimeoutMs}`] });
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
      // At full speed, the value store would soon lag so far that writes are held back.
      for (; isWriting; acknowledged++) await Promise.all([etcd.put(`k/${next++}`, randomBytes(bytes)), sleep(40)]);
    };
    const writing = Promise.all(Array.from({ length: writers }, write));
    await waitFor('writes', () => acknowledged > 20 * writers);
    const { raftTerm } = await etcd.maintenance.status();

    // A process that waits for a frozen file system cannot be killed, so the thaw must come first in any case.
    const thaw = () => outputOf(['fsfreeze', '--unfreeze', disk.path]);
    defer(t, () => thaw().catch(() => {}));
    await outputOf(['fsfreeze', '--freeze', disk.path]);
    const before = acknowledged;
    await sleep(stallMs);
    const during = await etcd.maintenance.status();
    t.diagnostic(`${acknowledged - before} puts were acknowledged during the stall`);
    await thaw();
    isWriting = false;
    await writing;

    ok(raftTerm > 0);
    equal(during.raftTerm, raftTerm, 'there was no election');
    await stalled.restart('SIGKILL');
    equal((await stalled.connect().list({ prefix: 'k/' }, { keysOnly: true })).pairs.length, acknowledged);
  });
}
