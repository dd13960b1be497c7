// Proves: a real kubelet runs the chart through an install, an upgrade, a restore to a time and a lost volume.
import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { startKubernetes } from './cluster.js';
import { pauseImage } from './node.js';
import { step, withClient } from './steps.js';

const scope = { after };
const { plane, vm } = await startKubernetes(scope);
const { helm, kubectl } = await plane.createNamespace('shop');
const chart = join(root, 'deploy', 'helm', 'quorate');
const values = join(tempDir(scope), 'values.json');
writeFileSync(
  values,
  JSON.stringify({
    image: { repository: 'registry.example.com/quorate' },
    podAntiAffinity: 'none',
    resources: { requests: { cpu: '300m', memory: '256Mi' }, limits: { memory: '256Mi' } },
    // The machine is emulated.
    extraArgs: ['--heartbeat-interval=1000', '--election-timeout=10000'],
    livenessProbe: { periodSeconds: 30, timeoutSeconds: 30 },
    backup: { to: '/backups/db', verifyInterval: 0 },
    extraVolumes: [{ name: 'backups', persistentVolumeClaim: { claimName: 'backups' } }],
    extraVolumeMounts: [{ name: 'backups', mountPath: '/backups' }],
  }),
);
const get = (path) => plane.call('GET', `/api/v1/namespaces/shop/${path}`);
const pods = async () => (await get('pods?labelSelector=app=quorate')).items;
const ask = async (use) => withClient(`http://${(await get('services/quorate')).spec.clusterIP}:2379`, use);
const keys = () => ask(async (etcd) => (await etcd.list({ prefix: '/' })).pairs.map(({ key }) => key));
const ids = () =>
  ask(async (etcd) => Object.fromEntries((await etcd.cluster.members()).map(({ name, id }) => [name, id])));

async function settled() {
  const isSettled = async () => {
    for (const { metadata, status } of await pods())
      for (const { name, restartCount } of [
        ...(status.containerStatuses ?? []),
        ...(status.initContainerStatuses ?? []),
      ])
        if (restartCount > 0)
          throw new Error(`${name} was restarted:\n${await kubectl('describe', 'pod', metadata.name)}`);
    const { metadata, status } = await plane.call('GET', '/apis/apps/v1/namespaces/shop/statefulsets/quorate');
    return (
      status.observedGeneration === metadata.generation && status.updatedReplicas === 3 && status.readyReplicas === 3
    );
  };
  await vm.waitFor('the StatefulSet', isSettled, 1000).catch(showPods);
}

/** The selector also matches the pods of hooks, whose errors Helm does not print. */
async function showPods(error) {
  console.log(await kubectl('get', 'pods,events'));
  const selector = '--selector=app.kubernetes.io/instance=quorate';
  console.log(await kubectl('logs', selector, '--prefix', '--tail=20', '--ignore-errors').catch(String));
  throw error;
}

async function deploy(...flags) {
  await helm('upgrade', '--install', 'quorate', chart, `--values=${values}`, '--timeout=9m', ...flags).catch(showPods);
  await settled();
}

step('the quorum check passes before an installation, where Argo CD runs it', async () => {
  const hook = join(tempDir(scope), 'hook.yaml');
  writeFileSync(
    hook,
    await helm('template', 'quorate', chart, `--values=${values}`, '--show-only=templates/quorum-check.yaml'),
  );
  await kubectl('apply', '--filename', hook);
  const ended = async () => (await get('pods')).items.find(({ status }) => /Succeeded|Failed/.test(status.phase));
  const { metadata } = await vm.waitFor('the check', ended, 1000);
  match(await kubectl('logs', metadata.name), /^A rollout will not break the quorum/);
  await kubectl('delete', '--filename', hook);
});

step('it installs', async () => {
  await plane.call('POST', '/api/v1/namespaces/shop/persistentvolumeclaims', {
    metadata: { name: 'backups' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
  await deploy();
  await ask((etcd) => etcd.put('/installed', ''));
});

step('an upgrade adds a sidecar, and keeps the members', async () => {
  const before = await ids();
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  await deploy(
    `--set-json=extraContainers=${JSON.stringify([{ name: 'sidecar', image: pauseImage, securityContext }])}`,
  );
  deepEqual(
    (await pods()).map(({ status }) => status.containerStatuses.length),
    [2, 2, 2],
  );
  deepEqual([await ids(), await keys()], [before, ['/installed']]);
  deepEqual((await get('events?fieldSelector=reason=FailedPreStopHook')).items, []);
});

async function isSavedUntil(timeMs) {
  for (const { status } of await pods()) {
    const page = await (await fetch(`http://${status.podIP}:2381/metrics`)).text();
    if (1000 * /^quorate_backup_last_success_timestamp_seconds (.*)/m.exec(page)?.[1] > timeMs) return true;
  }
  return false;
}

async function putAndSave(key) {
  await ask((etcd) => etcd.put(key, ''));
  const nowMs = Date.now();
  await vm.waitFor('the backup', () => isSavedUntil(nowMs), 5000);
}

step('one value restores it to a time', async () => {
  await putAndSave('/upgraded');
  await sleep(15_000);
  const time = await vm.shell('date -u +%FT%TZ');
  await sleep(5000);
  await putAndSave('/mistake');
  await helm('uninstall', 'quorate');
  await kubectl('delete', 'persistentvolumeclaim', '--selector=app=quorate');
  await deploy(`--set=backup.restoreTo=${time}`);
  deepEqual(await keys(), ['/installed', '/upgraded']);
  match(await kubectl('logs', 'quorate-0', '-c', 'restore'), /^Restored revision 3 /m);
});

step('a pod that has lost its volume replaces its member, and is not restored again', async () => {
  await ask((etcd) => etcd.put('/written-since', ''));
  const before = await ids();
  await kubectl('delete', 'persistentvolumeclaim', 'data-quorate-1', '--wait=false');
  await kubectl('delete', 'pod', 'quorate-1');
  await settled();
  const now = await ids();
  equal(now['quorate-0'], before['quorate-0']);
  notEqual(now['quorate-1'], before['quorate-1']);
  match(await kubectl('logs', 'quorate-1', '-c', 'restore'), /^This restore has already been performed/);
  const { podIP } = (await get('pods/quorate-1')).status;
  equal((await withClient(`http://${podIP}:2379`, (etcd) => etcd.list({ prefix: '/' }))).pairs.length, 3);
});
