// Proves: members with 256 MiB each answer ten times their sustainable load with clear refusals, keep their leader and
// their leases, and are back at their rate within 10 s. Slow disks make such a load possible on a small machine.
// etcd gets the same load without a memory limit, because it could not hold even the sustainable one in 256 MiB.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { KV } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';
import { slowDisk } from '../../harness/cloud.js';
import { Cluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { requireRoot } from '../../harness/root.js';
import { defer } from '../../harness/scope.js';
import { shippedNode } from '../../harness/shipped.js';

const mib = 2 ** 20;
const value = new Uint8Array(50_000).fill(7);
const unansweredMax = 5000;
const isV1 = existsSync('/sys/fs/cgroup/memory');
const groups = isV1 ? '/sys/fs/cgroup/memory' : '/sys/fs/cgroup';

/** A process inherits the control group of its parent, so this one joins the group for a moment. */
function startCapped(t, member) {
  // This may build the bundles, which takes more memory than the group has.
  shippedNode();
  const [, own] = (isV1 ? /:memory:(.*)/ : /^0::(.*)/m).exec(readFileSync('/proc/self/cgroup', 'utf8'));
  const group = `${groups}${isV1 ? own : ''}/quorate-overload-${process.pid}-${member.name}`;
  mkdirSync(group);
  defer(t, () => member.stop('SIGKILL').then(() => rmdirSync(group)));
  writeFileSync(`${group}/${isV1 ? 'memory.limit_in_bytes' : 'memory.max'}`, `${256 * mib}`);
  writeFileSync(`${group}/cgroup.procs`, `${process.pid}`);
  member.start();
  writeFileSync(`${groups}${own}/cgroup.procs`, `${process.pid}`);
}

async function overload(t, program) {
  requireRoot('for slow disks and memory limits');
  const members = [];
  for (const name of ['a', 'b', 'c'])
    members.push(await Member.create(t, { program, name, dir: await slowDisk(t, 40) }));
  for (const member of members) {
    member.initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    member.flags = ['--election-timeout=3000'];
    if (program === 'quorate') startCapped(t, member);
    else member.start();
  }
  await Promise.all(members.map((member) => member.ready()));
  const leader = await new Cluster(members).leader();
  const changes = await leader.metric('etcd_server_leader_changes_seen_total');
  const clients = await Promise.all(members.map(({ port }) => Client.connect(port)));
  defer(t, () => Promise.all(clients.map((client) => client.close())));
  let count = 0;
  const put = () => clients[++count % 3].call(KV.method.put, { key: Uint8Array.of(1 + (count % 200)), value });
  const rate = async () => {
    const [before, beganMs] = [count, performance.now()];
    const caller = async () => {
      while (performance.now() < beganMs + 4000) await put();
    };
    await Promise.all(Array.from({ length: 120 }, caller));
    return ((count - before) * 1000) / (performance.now() - beganMs);
  };
  const sustainable = await rate();

  const owner = members.find((member) => member !== leader).connect();
  const kept = await owner.lease(10);
  await owner.put('kept', 'yes', { lease: kept });
  const outcomes = new Map();
  const note = (outcome) => outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  const unanswered = new Set();
  const grants = [];
  const beganMs = performance.now();
  for (let sent = 0, ms = 0; ms < 20_000; await sleep(10), ms = performance.now() - beganMs) {
    for (; sent < (10 * sustainable * ms) / 1000 && unanswered.size < unansweredMax; sent++) {
      const call = put().then(
        () => note('done'),
        (error) => note(error.message),
      );
      unanswered.add(call);
      void call.then(() => unanswered.delete(call));
    }
    if (grants.length < ms / 2000) grants.push(owner.lease(60).catch((error) => note(`a grant: ${error.message}`)));
  }
  const ended = sleep(10_000);
  await Promise.all([...unanswered, ...grants, ended]);
  const recovered = await rate().catch(() => 0);

  const peaks = members.map(
    ({ process }) => /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${process.pid}/status`))[1] >> 10,
  );
  t.diagnostic(`${sustainable.toFixed(0)} puts/s before, ${recovered.toFixed(0)} after; peaks ${peaks.join(', ')} MiB`);
  t.diagnostic(JSON.stringify([...outcomes]));
  // A connection with too many incomplete requests gets REFUSED_STREAM.
  const failures = [...outcomes.keys()].filter((outcome) => !/^done$|REFUSED_STREAM/.test(outcome));
  return { failures, members, leader, changes, owner, sustainable, recovered };
}

test('under ten times its sustainable load, etcd lets writes time out', async (t) => {
  const { failures } = await overload(t, 'etcd');
  match(failures.join(), /timed out/);
});

test('ten times the sustainable load', async (t) => {
  const { failures, members, leader, changes, owner, sustainable, recovered } = await overload(t, 'quorate');
  deepEqual(failures, ['etcdserver: too many requests']);
  equal((await owner.get('kept'))?.text(), 'yes');
  const causes = members.flatMap(
    ({ logFile }) =>
      readFileSync(logFile, 'utf8').match(/.*(transferring leadership|became (leader|pre-c)|stepped down).*/g) ?? [],
  );
  equal(await leader.metric('etcd_server_leader_changes_seen_total'), changes, causes.join('\n'));
  ok(recovered > 0.7 * sustainable, 'the disks set the rate, not the processors');
});
