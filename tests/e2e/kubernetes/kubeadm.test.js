// Proves: the commands of docs/how-to/kubernetes.md work as printed, on a control plane that kubeadm has set up. Three members
// of etcd 3.5 are replaced in place one by one and put back, while objects are written and watched through three API
// servers. No acknowledged write is lost, and no watcher misses an event or has to list again.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { archiveFolder } from '../../harness/release-artifacts.js';
import { waitFor } from '../../harness/wait.js';
import { ApiServer } from './api-server.js';
import { startControlPlane } from './control-plane.js';
import { follow, notRun } from './manual.js';
import { Traffic } from './traffic.js';

test('a control plane of kubeadm', async (t) => {
  const machines = await startControlPlane(t, [{ watchCache: true }, { watchCache: true }, { watchCache: false }]);
  const servers = machines.map((machine) => new ApiServer(machine));
  const [first, , last] = machines;
  for (const machine of machines) await follow(machine, 'Prepare each node', 1);

  /** Each step builds on the one before, so the first failure ends the test. */
  async function step(name, body) {
    let hasPassed = false;
    await t.test(name, async (t) => {
      await body(t);
      hasPassed = true;
    });
    ok(hasPassed, name);
  }

  async function runs(machine, program) {
    equal((await machine.member()).program, program);
    for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe'])
      await machine.waitFor(probe, () => machine.passes('etcd', probe));
    await machine.untilReady('kube-apiserver');
  }

  const ctl = async (machine, args) =>
    JSON.parse(
      await machine.shell(`cd /etc/kubernetes/pki/etcd
        quoratectl --endpoints https://127.0.0.1:2379 --cacert ca.crt --cert peer.crt --key peer.key -w json ${args}`),
    );
  const membersAt = async (machine) =>
    (await ctl(machine, 'member list')).members.sort((a, b) => a.name.localeCompare(b.name));
  const clusterVersion = async () =>
    JSON.parse(
      await first.shell(`cd /etc/kubernetes/pki/etcd
        curl --cacert ca.crt --cert peer.crt --key peer.key https://127.0.0.1:2379/version`),
    ).etcdcluster;
  const versionsAt = async (server) =>
    new Map((await server.call('GET')).items.map(({ metadata }) => [metadata.name, metadata.resourceVersion]));

  async function membersAgree() {
    const { resourceVersion } = (await servers[0].write('POST', `mark-${Date.now()}`, '')).metadata;
    // A linearizable read makes each member catch up.
    for (const machine of machines) await ctl(machine, 'get nothing');
    const hashes = await ctl(first, `endpoint hashkv --cluster --rev ${resourceVersion}`);
    deepEqual(
      hashes.map(({ HashKV }) => HashKV.hash),
      machines.map(() => hashes[0].HashKV.hash),
    );
  }

  const members = await membersAt(first);
  const traffic = new Traffic(t, servers, (await servers[0].call('GET')).metadata.resourceVersion);

  async function moreWrites() {
    const count = traffic.acknowledged.length;
    const writersSince = () => new Set(traffic.acknowledged.slice(count).map(({ name }) => name.split('-')[1]));
    await waitFor('writes through each API server', () => {
      return traffic.acknowledged.length > count + 100 && writersSince().size === servers.length;
    });
  }

  async function roll(heading, program) {
    for (const machine of machines) {
      await moreWrites();
      await follow(machine, heading);
      await runs(machine, program);
      deepEqual(await membersAt(machine), members);
    }
    await moreWrites();
    await membersAgree();
    equal(await clusterVersion(), '3.5.0');
  }

  await step('moves to Quorate', () => roll('Switch a node to Quorate', 'quorate'));
  await step('goes back to etcd 3.5', () => roll('Go back to etcd', 'etcd'));

  await step('has lost no write, and no watcher has missed an event', async (t) => {
    await traffic.stopWriting();
    await servers[0].write('POST', 'last', '');
    const hasEnded = ({ events, errors }) => errors.length > 0 || events.some(({ name }) => name === 'last');
    await waitFor('the last event', () => traffic.watchers.every(hasEnded));
    traffic.stopWatching();
    const [{ events }] = traffic.watchers;
    t.diagnostic(`${events.length} events for each watcher; ${traffic.failedWrites.length} writes failed`);
    for (const failure of traffic.failedWrites) t.diagnostic(failure);
    for (const watcher of traffic.watchers) {
      deepEqual([...new Set(watcher.errors)], []);
      deepEqual(watcher.events, events);
    }
    ok(events.every(({ version }, i) => i === 0 || Number(version) > Number(events[i - 1].version)));
    const textOf = ({ type, name, version }) => `${type} ${name} ${type === 'DELETED' ? '' : version}`;
    const seen = new Set(events.map(textOf));
    deepEqual(
      traffic.acknowledged.filter((change) => !seen.has(textOf(change))),
      [],
    );
    const replayed = new Map();
    for (const { type, name, version } of events) {
      if (type === 'DELETED') replayed.delete(name);
      else replayed.set(name, version);
    }
    for (const server of servers) deepEqual(await versionsAt(server), replayed);
  });

  await step('moves to Quorate again', async () => {
    for (const machine of machines) await follow(machine, 'Switch a node to Quorate');
    for (const machine of machines) await runs(machine, 'quorate');
  });

  await step('renews its certificates', async () => {
    for (const machine of machines) await follow(machine, 'Renew the certificates');
    await membersAgree();
  });

  await step('serves no empty cluster on a node that has lost its disk', async () => {
    // `kubeadm init` leaves flags in which the first member lists only itself.
    const { command } = first.manifest('etcd').spec.containers[0];
    ok(command.includes(`--initial-cluster=${first.name}=https://${first.address}:2380`));
    // The stand-in for the kubelet tolerates no exit, so the pod's command runs outside it.
    const output = await first.shell(`cd /etc/kubernetes; mv manifests/etcd.yaml etcd.stopped.yaml
      while pgrep -f -- --data-dir=/var/lib/etcd > /dev/null; do sleep 1; done
      mv /var/lib/etcd/member /var/lib/etcd-kept
      timeout 60 ${join(archiveFolder, 'quorate')} ${command.slice(1).join(' ')} 2>&1 || echo "exit code $?"
      rm -rf /var/lib/etcd/member; mv /var/lib/etcd-kept /var/lib/etcd/member; mv etcd.stopped.yaml manifests/etcd.yaml`);
    match(output, /still expects a member at its peer URL.*exit code 1\n$/s);
    await first.untilReady('etcd');
    await runs(first, 'quorate');
    await membersAgree();
  });

  await step('lets kubeadm replace a member', async () => {
    await follow(last, 'Replace a member', 0);
    await follow(first, 'Replace a member', 1);
    await follow(last, 'Replace a member', 2);
    await runs(last, 'quorate');
    const now = await membersAt(first);
    deepEqual(
      now.map(({ name, isLearner, ID }, i) => [name, Boolean(isLearner), ID === members[i].ID]),
      machines.map((machine) => [machine.name, false, machine !== last]),
    );
    await membersAgree();
  });

  await step('finalizes the move', async () => {
    equal(await clusterVersion(), '3.5.0');
    await follow(first, 'Make the move final', 0);
    for (const machine of machines) await follow(machine, 'Make the move final', 1);
    equal(await clusterVersion(), '3.7.0');
    ok(!existsSync(first.path('/var/lib/etcd/member/etcd-original')));
  });

  await step('is restored from a backup', async () => {
    const saved = await versionsAt(servers[0]);
    await follow(first, 'Back up');
    const lost = await servers[0].write('POST', 'after-the-backup', '');
    for (const machine of machines.slice(1))
      cpSync(first.path('/var/backups'), machine.path('/var/backups'), { recursive: true });
    for (const index of [0, 1, 2]) await Promise.all(machines.map((machine) => follow(machine, 'Restore', index)));
    for (const machine of machines) await runs(machine, 'quorate');
    for (const server of servers) deepEqual(await versionsAt(server), saved);
    const next = await servers[0].write('POST', 'after-the-restore', '');
    ok(Number(next.metadata.resourceVersion) > 1e9);
    // A client that has seen the lost write is told to list again.
    for (const server of servers) {
      const path = `?watch=true&timeoutSeconds=30&resourceVersion=${lost.metadata.resourceVersion}`;
      match(JSON.stringify(await server.call('GET', path)), /"code":410/);
    }
    await membersAgree();
  });

  await step('has probes that tell a lost quorum from a dead member', async () => {
    for (const machine of machines.slice(1)) await follow(machine, 'Restore', 0);
    await first.waitFor('the readiness probe to fail', async () => !(await first.passes('etcd', 'readinessProbe')));
    ok(await first.passes('etcd', 'livenessProbe'));
  });

  deepEqual([...notRun], [], 'commands of the page that were not run');
});
