// Proves: the values keep etcd's settings, and whatever could lose data or cut off clients is refused by name.
// tests/e2e/helm installs such values.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubernetesObject } from './objects.js';
import { planTakeover } from './plan.js';

/** A namespace with three members. The tests change its parts. */
function namespace() {
  const labels = { app: 'db' };
  const env: object[] = [
    { name: 'POD', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } },
    { name: 'ETCD_NAME', value: '$(POD)' },
    { name: 'ETCD_DATA_DIR', value: '/data/etcd' },
    { name: 'ETCD_LISTEN_PEER_URLS', value: 'http://0.0.0.0:2380' },
    { name: 'ETCD_LISTEN_CLIENT_URLS', value: 'http://0.0.0.0:2379' },
    { name: 'ETCD_INITIAL_ADVERTISE_PEER_URLS', value: 'http://$(POD).peers.shop.svc:2380' },
    { name: 'ETCD_ADVERTISE_CLIENT_URLS', value: 'http://db:2379,http://$(POD).peers:2379' },
  ];
  const volumeMounts: object[] = [{ name: 'state', mountPath: '/data' }];
  const etcd = { name: 'etcd', image: 'registry:5000/etcd:3.5.21-debian-12-r5', env, volumeMounts };
  const volumes: object[] = [];
  const pod = { containers: [etcd], volumes, securityContext: { runAsUser: 1001 } };
  const volumeClaimTemplates = [{ metadata: { name: 'state' }, spec: {} }];
  const spec = { replicas: 3, serviceName: 'peers', selector: { matchLabels: labels }, volumeClaimTemplates };
  const items: KubernetesObject[] = [];
  const add = <T extends object>(kind: string, name: string, fields: T) => {
    const annotations = { 'meta.helm.sh/release-name': 'old' };
    const object = { kind, metadata: { name, namespace: 'shop', annotations }, ...fields };
    items.push(object);
    return object;
  };
  const set = add('StatefulSet', 'db', { spec: { ...spec, template: { metadata: { labels }, spec: pod } } });
  const service = add('Service', 'peers', { spec: { selector: labels, publishNotReadyAddresses: true } });
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const pods = [0, 1, 2].map((i) => add('Pod', `db-${i}`, { spec: structuredClone(pod), status }));
  const claims = [0, 1, 2].map((i) =>
    add('PersistentVolumeClaim', `state-db-${i}`, { spec: { resources: { requests: { storage: '20Gi' } } } }),
  );
  const setEnv = (more: Record<string, string>) =>
    env.push(...Object.entries(more).map(([name, value]) => ({ name, value })));
  const request = { name: 'db', image: 'registry:5000/quorate:1.0', etcdVersion: '' };
  const plan = (...flags: string[]) => planTakeover(items, { ...request, flags });
  return { request, items, add, set, etcd, volumes, service, pods, claims, setEnv, plan };
}

type Namespace = ReturnType<typeof namespace>;

function valuesOf({ plan }: Namespace, ...flags: string[]) {
  const { findings, valuesFile } = plan(...flags);
  deepEqual(
    findings.filter(({ level }) => level !== 'note'),
    [],
  );
  return parse(valuesFile, { version: '1.1' });
}

test('names, paths and the old pod carry over', () => {
  const found = namespace();
  found.setEnv({ ETCD_ON_K8S: 'yes' });
  const values = valuesOf(found);
  deepEqual(values.image, { repository: 'registry:5000/quorate', tag: '1.0' });
  deepEqual([values.peerDomain, values.clientDomain], ['peers.shop.svc', 'peers']);
  deepEqual(values.persistence, { claimName: 'state', path: 'etcd', size: '20Gi' });
  deepEqual(values.takeover, {
    enabled: true,
    etcdVersion: '3.5',
    replicaCount: 3,
    podTemplate: found.set.spec.template,
  });
  equal(values.podSecurityContext.runAsUser, 1001);
  equal(values.extraEnv, undefined);
  deepEqual(
    found.plan().findings.map(({ text }) => text),
    ["No Secret with root's password was found."],
  );
});

const fromField = (name: string, fieldPath: string) => ({ name, valueFrom: { fieldRef: { fieldPath } } });

test("the template's labels and annotations are resolved, and a pod's address is passed on", () => {
  const found = namespace();
  Object.assign(found.set.spec.template.metadata, { annotations: { service: 'peers' } });
  const address = fromField('IP', 'status.podIP');
  found.etcd.env.push(address, fromField('APP', "metadata.labels['app']"));
  found.etcd.env.push(fromField('SERVICE', "metadata.annotations['service']"));
  const urls = ['--initial-advertise-peer-urls=http://$(POD).$(SERVICE):2380', '--listen-peer-urls=http://$(IP):2380'];
  Object.assign(found.etcd, { args: ['--data-dir=/data/$(APP)', '--distributed-tracing-address=$(IP):4317', ...urls] });
  const { peerDomain, persistence, extraArgs, extraEnv } = valuesOf(found);
  deepEqual(
    [peerDomain, persistence.path, extraArgs, extraEnv],
    ['peers', 'db', ['--distributed-tracing-address=$(IP):4317'], [address]],
  );
});

test('a log in the data directory carries over', () => {
  const argsFor = (walDir: string) => {
    const found = namespace();
    Object.assign(found.etcd, { args: ['--data-dir=/data/$(POD)', `--wal-dir=${walDir}`] });
    return valuesOf(found).extraArgs;
  };
  deepEqual(argsFor('/data/$(POD)/wal/'), ['--wal-dir=/var/lib/quorate/$(NAME)/wal']);
  equal(argsFor('/data/$(POD)/member/wal'), undefined);
});

const retentions: [mode: string, retention: string, expected: object][] = [
  ['', '', { mode: 'none' }],
  ['periodic', '0', { mode: 'none' }],
  ['', '72', { mode: 'periodic', retention: '72' }],
  ['revision', '1000', { mode: 'revision', retention: '1000' }],
  ['revision', '5m', { mode: 'none' }],
];
for (const [mode, retention, expected] of retentions)
  test(`compaction "${mode}" with "${retention}" carries over`, () => {
    const found = namespace();
    found.setEnv({ ETCD_AUTO_COMPACTION_MODE: mode, ETCD_AUTO_COMPACTION_RETENTION: retention });
    deepEqual(valuesOf(found).compaction, expected);
  });

test("the quota carries over, also from a Secret, and etcd's default stays", () => {
  const found = namespace();
  equal(valuesOf(found).quotaBackendBytes, 0);
  const data = {
    ETCD_QUOTA_BACKEND_BYTES: btoa('8589934592'),
    ETCD_MAX_TXN_OPS: btoa('777'),
    ETCD_ROOT_PASSWORD: btoa('hidden'),
  };
  found.add('Secret', 'settings', { data });
  found.add('Secret', 'unrelated', {});
  Object.assign(found.etcd, { envFrom: [{ secretRef: { name: 'settings' } }] });
  const { quotaBackendBytes, extraEnv, auth } = valuesOf(found);
  equal(quotaBackendBytes, 8_589_934_592);
  deepEqual(extraEnv, [
    { name: 'ETCD_MAX_TXN_OPS', valueFrom: { secretKeyRef: { name: 'settings', key: 'ETCD_MAX_TXN_OPS' } } },
  ]);
  deepEqual(auth.rootPasswordSecret, { name: 'settings', key: 'ETCD_ROOT_PASSWORD' });
  const { valuesFile } = found.plan();
  equal(/hidden|777|unrelated/.test(valuesFile), false);
  match(valuesFile, /^# keep secret\/settings$/m);
});

test('flags after -- replace a script, whose variables still count unless it reads a file', () => {
  const found = namespace();
  Object.assign(found.etcd, { command: ['sh', '-c', 'exec etcd'] });
  found.setEnv({ ETCD_AUTO_COMPACTION_RETENTION: '1' });
  const urls = ['--listen-peer-urls=http://[::]:2380', '--listen-client-urls=http://[::]:2379,http://127.0.0.1:4001'];
  const own = ['--initial-advertise-peer-urls=http://db-0.peers:2380', '--advertise-client-urls=http://db:2379'];
  const flags = ['--name', 'db-0', '--data-dir=/data/db-0', '--max-txn-ops=9', ...urls, ...own];
  deepEqual(valuesOf(found, ...flags).compaction, { mode: 'periodic', retention: '1' });
  Object.assign(found.etcd, { command: ['sh', '-c', 'exec etcd --config-file=/etc/etcd.yaml'] });
  const values = valuesOf(found, ...flags);
  deepEqual(
    [values.persistence.path, values.extraArgs, values.compaction],
    ['$(NAME)', ['--max-txn-ops=9'], { mode: 'none' }],
  );
});

test('what the members need is listed also if Helm did not install it', () => {
  const found = namespace();
  found.add('Secret', 'token', {});
  found.add('CronJob', 'unrelated', {});
  found.volumes.push({ name: 'token', secret: { secretName: 'token' } });
  for (const { metadata } of found.items) Object.assign(metadata, { annotations: {} });
  deepEqual(found.plan().valuesFile.match(/(?<=^# keep ).*/gm), ['statefulset/db', 'service/peers', 'secret/token']);
});

test('Jobs get the label that a network policy asks of clients, and a budget is not doubled', () => {
  const found = namespace();
  const from = [{ podSelector: { matchLabels: { app: 'db' } } }, { podSelector: { matchLabels: { client: 'true' } } }];
  found.add('NetworkPolicy', 'db', { spec: { podSelector: {}, ingress: [{ from }] } });
  found.add('PodDisruptionBudget', 'db', {
    spec: { selector: { matchExpressions: [{ key: 'app', operator: 'Exists' }] } },
  });
  const { jobLabels, podDisruptionBudget } = valuesOf(found);
  deepEqual([jobLabels, podDisruptionBudget], [{ client: 'true' }, { enabled: false }]);
});

const change = (object: object | undefined, fields: object) => Object.assign(object ?? {}, fields);
const preStop = { lifecycle: { preStop: { exec: { command: ['leave'] } } } };
const owned = { ownerReferences: [{ kind: 'Cluster', name: 'x' }] };

test('with a tag that names no version, the way back has the given version and the running image', () => {
  const found = namespace();
  found.etcd.image = 'registry/etcd:latest';
  found.request.etcdVersion = '3.6';
  const wayBack = () => valuesOf(found).takeover;
  deepEqual([wayBack().etcdVersion, wayBack().podTemplate.spec.containers[0].image], ['3.6', found.etcd.image]);
  const containerStatuses = [{ name: 'etcd', imageID: 'docker-pullable://registry/etcd@sha256:ab' }];
  for (const pod of found.pods) change(pod.status, { containerStatuses });
  equal(wayBack().podTemplate.spec.containers[0].image, 'registry/etcd@sha256:ab');
});

test('classes and volumes are kept if the same release has made them, and named if the input lacks them', () => {
  const found = namespace();
  change(found.set.spec.volumeClaimTemplates[0]?.spec, { storageClassName: 'local' });
  change(found.claims[0]?.spec, { volumeName: 'bound' });
  change(found.set.spec.template.spec, { priorityClassName: 'high' });
  const notes = () => found.plan().findings.map(({ text }) => text);
  match(notes().join(), /lacks storageclass\/local, persistentvolume\/bound, priorityclass\/high,/);
  const add = (kind: string, name: string, spec = {}) =>
    change(found.add(kind, name, { spec }).metadata, { namespace: undefined });
  add('StorageClass', 'local');
  add('StorageClass', 'unused');
  add('PersistentVolume', 'bound');
  add('PersistentVolume', 'spare', { storageClassName: 'local' });
  const annotations = { 'meta.helm.sh/release-name': 'old', 'meta.helm.sh/release-namespace': 'other' };
  change(add('PriorityClass', 'high'), { annotations });
  equal(/lacks/.test(notes().join()), false);
  const kept = found.plan().valuesFile.match(/(?<=^# keep ).*/gm);
  deepEqual(kept?.slice(2), ['storageclass/local', 'persistentvolume/bound', 'persistentvolume/spare']);
});

const rejections: [RegExp, (found: Namespace) => unknown][] = [
  [/no StatefulSet db/, ({ items }) => items.shift()],
  [/one namespace only/, ({ service }) => change(service.metadata, { namespace: 'other' })],
  [/chart already/, ({ etcd }) => change(etcd, { command: ['quorate'] })],
  [
    /from Quorate's chart/,
    ({ set }) => change(set.spec.template.spec, { initContainers: [{ command: ['quorateutl'] }] }),
  ],
  [/does not name etcd's version/, ({ etcd }) => change(etcd, { image: 'registry:3.5/etcd:latest' })],
  [/etcdbrctl/, ({ set }) => change(set.spec.template.spec, { initContainers: [{ image: 'gardener/etcdbrctl:v1' }] })],
  [/preStop hook/, ({ etcd }) => change(etcd, preStop)],
  [/may remove its member/, ({ pods }) => change(pods[1]?.spec.containers[0], preStop)],
  [/db-2 is not ready/, ({ pods }) => change(pods[2], { status: {} })],
  [/db-0 runs an earlier version/, ({ set }) => change(set, { status: { updateRevision: 'db-2' } })],
  [/has 2 replicas/, ({ set }) => change(set.spec, { replicas: 2 })],
  [/operator would undo/, ({ set }) => change(set.metadata, owned)],
  [
    /may delete the volumes/,
    ({ set }) => change(set.spec, { persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' } }),
  ],
  [/deleted with its owner/, ({ claims }) => change(claims[0]?.metadata, owned)],
  [/missing or being deleted/, ({ claims }) => change(claims[1]?.metadata, { deletionTimestamp: 'now' })],
  [/not on a volume from a claim template/, ({ setEnv }) => setEnv({ ETCD_DATA_DIR: '/database' })],
  [/--wal-dir only as \/data\/etcd\/wal/, ({ setEnv }) => setEnv({ ETCD_WAL_DIR: '/data/wal' })],
  [
    /on the data volume, but it is \/data\/etcd\/wal/,
    ({ setEnv, etcd }) => {
      setEnv({ ETCD_WAL_DIR: '/data/etcd/wal' });
      etcd.volumeMounts.push({ name: 'fast', mountPath: '/data/etcd/wal' });
    },
  ],
  ...['spec.nodeName', 'status.podIP', "metadata.labels['apps.kubernetes.io/pod-index']"].map(
    (field): (typeof rejections)[number] => [
      new RegExp(`--data-dir depends on the pod's ${field.slice(0, 12)}`),
      ({ etcd, setEnv }) => {
        etcd.env.push(fromField('FIELD', field));
        setEnv({ FOLDER: 'at-$(FIELD)' });
        change(etcd, { args: ['--data-dir=/data/$(FOLDER)'] });
      },
    ],
  ),
  [
    /cannot read --wal-dir from the pod template/,
    ({ etcd, setEnv }) => {
      setEnv({ LOG: '/data/etcd/wal' });
      change(etcd, { args: ['--wal-dir=$(LOG)'] });
    },
  ],
  [/Disaster recovery is on/, ({ setEnv }) => setEnv({ ETCD_DISASTER_RECOVERY: 'yes' })],
  [/--force-new-cluster/, ({ setEnv }) => setEnv({ ETCD_FORCE_NEW_CLUSTER: 'true' })],
  [/configuration file/, ({ setEnv }) => setEnv({ ETCD_CFG_NAME: 'x' })],
  [/started by bash/, ({ etcd }) => change(etcd, { command: ['bash', 'run.sh'] })],
  [
    /ConfigMap more, which is not in the input/,
    ({ etcd }) => change(etcd, { envFrom: [{ configMapRef: { name: 'more' } }] }),
  ],
  [/its pod's name/, ({ setEnv }) => setEnv({ ETCD_NAME: 'first' })],
  [/peer URL must be/, ({ setEnv }) => setEnv({ ETCD_INITIAL_ADVERTISE_PEER_URLS: 'http://10.0.0.1:2380' })],
  [/only on port 2379/, ({ setEnv }) => setEnv({ ETCD_LISTEN_CLIENT_URLS: 'http://0.0.0.0:4001' })],
  [
    /names \/keys\/jwt.pem/,
    ({ setEnv }) => setEnv({ ETCD_AUTH_TOKEN: 'jwt,priv-key=/keys/jwt.pem,sign-method=RS256' }),
  ],
  [/would not start/, ({ setEnv }) => setEnv({ ETCD_AUTO_COMPACTION_RETENTION: '1d' })],
  [/hides pods/, ({ service }) => change(service.spec, { publishNotReadyAddresses: false })],
  [/a name that the chart needs/, ({ add }) => add('ConfigMap', 'db', {})],
  [
    /refers to the port etcd-client/,
    ({ etcd, service }) => {
      change(etcd, { ports: [{ name: 'etcd-client', containerPort: 2379 }] });
      change(service.spec, { ports: [{ targetPort: 'etcd-client' }] });
    },
  ],
];
test('the advice on an unreadable --wal-dir does not leave the flag beside its variable', () => {
  const found = namespace();
  found.setEnv({ LOG: '/data/etcd/wal', ETCD_WAL_DIR: '$(LOG)' });
  match(JSON.stringify(found.plan().findings), /Write --wal-dir=.*and remove ETCD_WAL_DIR/);
});

for (const [text, breakIt] of rejections)
  test(`it refuses with ${text}`, () => {
    const found = namespace();
    breakIt(found);
    const blocking = found.plan().findings.filter(({ level }) => level !== 'note');
    match(blocking.map((finding) => finding.text).join('\n'), text);
  });
