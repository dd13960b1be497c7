// @ts-check
/**
 * Has a real kube-apiserver and its controllers roll out 80 different workloads, and writes every revision that they store
 * into the given file. This script reports the pods' status in place of a kubelet. It needs a network namespace of its own.
 *
 * Words that belong to one workload begin with `zq`, so that `tests/go/objects` can find and replace them.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ControlPlane } from '../../tests/harness/kubernetes/control-plane.js';
import { waitFor } from '../../tests/harness/wait.js';

/** @typedef {Awaited<ReturnType<ControlPlane['call']>>} Json */

const workloads = 80;
const replicas = 4;
const settings = 'LOG_LEVEL PORT DATABASE_URL CACHE_HOST QUEUE REGION BUCKET TIMEOUT FEATURES TENANT UPSTREAM'.split(
  ' ',
);

const word = () =>
  `zq${Array.from({ length: randomInt(3, 9) }, () => String.fromCharCode(randomInt(97, 123))).join('')}`;
const digest = () => randomBytes(32).toString('hex');
/** @type {<T>(items: T[]) => T[]} */
const someOf = (items) => items.filter(() => randomInt(5) < 2);

/** @param {string} name */
function containerOf(name) {
  const port = randomInt(1024, 10_000);
  const probe = () => ({ httpGet: { path: `/${word()}`, port }, periodSeconds: randomInt(1, 30) });
  const optional = {
    args: [`--config=/etc/${name}/${word()}.yaml`, `--listen=:${port}`],
    ports: [{ name: 'http', containerPort: port }],
    livenessProbe: probe(),
    readinessProbe: probe(),
    securityContext: { runAsNonRoot: true, runAsUser: randomInt(1, 65_000), capabilities: { drop: ['ALL'] } },
    envFrom: [{ secretRef: { name: word() } }],
  };
  return {
    name,
    image: `registry.example.com/${word()}/${name}:${randomInt(9)}.${randomInt(40)}.${randomInt(9)}`,
    env: someOf(settings).map((setting) => ({ name: setting, value: word() })),
    resources: { requests: { cpu: `${randomInt(1, 20) * 50}m`, memory: `${randomInt(1, 16) * 64}Mi` } },
    ...Object.fromEntries(someOf(Object.entries(optional))),
  };
}

/** @param {string} name */
function deploymentOf(name) {
  const matchLabels = { 'app.kubernetes.io/name': name };
  const more = someOf(['instance', 'component', 'part-of']).map((label) => [`app.kubernetes.io/${label}`, word()]);
  const labels = { ...matchLabels, ...Object.fromEntries(more) };
  const template = { metadata: { labels }, spec: { containers: [name, ...someOf([word(), word()])].map(containerOf) } };
  return { metadata: { name, labels }, spec: { replicas, selector: { matchLabels }, template } };
}

/** @type {(pod: Json) => object[]} */
function statusesOf({ spec }) {
  const now = new Date().toISOString();
  const [hostIP, podIP] = [0, 1].map(() => `10.${randomInt(100, 250)}.${randomInt(100, 250)}.${randomInt(100, 250)}`);
  const types = ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady', 'PodScheduled'];
  const containers = spec.containers.map((/** @type {Json} */ { name, image }) => ({
    ...{ name, image, imageID: `${image.split(':')[0]}@sha256:${digest()}`, containerID: `containerd://${digest()}` },
    ...{ state: { running: { startedAt: now } }, started: true, restartCount: 0 },
  }));
  return [false, true].map((ready) => ({
    ...{ phase: 'Running', hostIP, hostIPs: [{ ip: hostIP }], podIP, podIPs: [{ ip: podIP }], startTime: now },
    conditions: types.map((type) => ({ type, status: ready ? 'True' : 'False', lastTransitionTime: now })),
    containerStatuses: containers.map((/** @type {object} */ container) => ({ ...container, ready })),
  }));
}

test('the objects are recorded', async (t) => {
  const plane = await ControlPlane.start(t, ['deployment', 'replicaset']);
  const namespace = word();
  const pods = `/api/v1/namespaces/${namespace}/pods`;
  await plane.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  await waitFor('its account', () =>
    plane.call('GET', pods.replace(/pods$/, 'serviceaccounts/default')).catch(() => false),
  );
  for (let i = 0; i < workloads; i++)
    await plane.call(
      'POST',
      `/apis/apps/v1/namespaces/${namespace}/deployments?fieldManager=helm`,
      deploymentOf(word()),
    );
  let running = 0;
  await waitFor('all pods', async () => {
    for (const pod of (await plane.call('GET', `${pods}?fieldSelector=status.phase=Pending`)).items) {
      const { name } = pod.metadata;
      await plane.call('POST', `${pods}/${name}/binding`, { metadata: { name }, target: { name: `node-${word()}` } });
      for (const status of statusesOf(pod))
        await plane.call('PATCH', `${pods}/${name}/status?fieldManager=kubelet`, { status });
      running++;
    }
    return running === workloads * replicas;
  });
  const etcd = plane.store.connect();
  await etcd.put('/registry/~', '');
  const revisions = [];
  for await (const { pair } of etcd.watch({ prefix: '/registry/' }, { revision: 1 })) {
    if (pair?.key === '/registry/~') break;
    if (pair?.key.includes(namespace))
      revisions.push({ key: pair.key, value: Buffer.from(pair.value).toString('base64') });
  }
  writeFileSync(String(process.argv[2]), JSON.stringify(revisions));
});
