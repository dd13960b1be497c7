// Proves: of two kube-apiservers on one cluster, the one that floods is refused and can recover, and the other notices
// nothing. The same run on etcd, with its one quota for both, is printed beside it.
import { deepEqual, match, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../../harness/cluster.js';
import { startApiServer } from '../../harness/kubernetes/lone-api-server.js';
import { kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { TestProcess } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';

const backendQuota = `--quota-backend-bytes=${24 << 20}`;
const errorOf = (running) =>
  running.then(
    () => '',
    ({ message }) => /^error.*/im.exec(message)?.[0] ?? message,
  );

/** Creates ConfigMaps and Events until one is refused, and then small ones, so that no room is left at all. */
async function flood(kubectl, path) {
  let refusal = '';
  for (const bytes of [100_000, 4000, 100]) {
    const text = 'x'.repeat(bytes);
    const common = { apiVersion: 'v1', metadata: { generateName: 'flood-', namespace: 'flood' } };
    const items = Array.from({ length: 10 }).flatMap(() => [
      { ...common, kind: 'ConfigMap', data: { text } },
      { ...common, kind: 'Event', involvedObject: { kind: 'Pod', name: 'a', namespace: 'flood' }, message: text },
    ]);
    writeFileSync(path, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    refusal = '';
    for (let round = 0; round < 30 && refusal === ''; round++)
      refusal = await errorOf(kubectl('create', '--validate=false', '-f', path));
  }
  return refusal;
}

/** Returns a function that ends the writes, and gives the error of each. */
function keepWriting(kubectl) {
  let isOver = false;
  const errors = [];
  const write = async () => errors.push(await errorOf(kubectl('create', 'configmap', `c${errors.length}`)));
  const writing = (async () => {
    while (!isOver) await write();
    await write();
  })();
  return () => {
    isOver = true;
    return writing.then(() => errors);
  };
}

async function startNamespaceController(t, kubectl, path) {
  const { server, authority, admin } = kubectl;
  const config = {
    ...{ apiVersion: 'v1', kind: 'Config', 'current-context': 'a' },
    clusters: [{ name: 'a', cluster: { server, 'certificate-authority': authority } }],
    users: [{ name: 'a', user: { 'client-certificate': `${admin}.crt`, 'client-key': `${admin}.key` } }],
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
  };
  writeFileSync(path, JSON.stringify(config));
  const flags = [`--kubeconfig=${path}`, '--controllers=namespace', '--secure-port=0'];
  const controller = new TestProcess([join(kubernetesPrograms(), 'kube-controller-manager'), ...flags]);
  defer(t, () => controller.stop('SIGKILL'));
  await kubectl('wait', '--for=create', '--timeout=120s', '--namespace=kube-system', 'lease/kube-controller-manager');
}

async function share(t, program, flags) {
  const dir = tempDir(t);
  const cluster = await startCluster(t, { programs: [program, program, program], flags: [backendQuota, ...flags] });
  const start = (prefix) => startApiServer(t, { etcdUrl: cluster.urls.join(), encrypted: ['secrets'], prefix });
  const [noisy, quiet] = [await start('/planes/noisy'), await start('/planes/quiet')];
  await startNamespaceController(t, noisy, join(dir, 'kubeconfig'));
  await noisy('create', 'namespace', 'flood');
  const stopWriting = keepWriting(quiet);
  const refusal = await flood(noisy, join(dir, 'flood.json'));
  const recovery =
    (await errorOf(noisy('delete', 'namespace', 'flood', '--timeout=100s'))) ||
    (await errorOf(noisy('create', 'configmap', 'again', `--from-literal=text=${'x'.repeat(50_000)}`)));
  const errors = await stopWriting();
  const failures = errors.filter((error) => error !== '');
  t.diagnostic(`${program}: the flood ends with: ${refusal}`);
  t.diagnostic(`${program}: ${failures.length} of the neighbor's ${errors.length} requests fail`);
  t.diagnostic(`${program}: deleting the namespace and writing again: ${recovery || 'works'}`);
  return { refusal, recovery, failures };
}

test('with a quota for each control plane, only the one that floods is refused', async (t) => {
  const path = join(tempDir(t), 'quotas.yaml');
  writeFileSync(path, 'rules: [{ eachChildOf: /planes/, liveBytes: 8MB }]');
  const { refusal, recovery, failures } = await share(t, 'quorate', [`--quotas-file=${path}`]);
  match(refusal, /quota exceeded: prefix \/planes\/noisy\/ uses 8.0 MB of 8.0 MB/);
  deepEqual([recovery, failures], ['', []]);
});

test('on etcd, the same flood stops both', async (t) => {
  const { refusal, failures } = await share(t, 'etcd', []);
  match(refusal, /database space exceeded/);
  ok(failures.length > 0);
});
