// Proves: the move waits until no release has the StatefulSet, and the old chart returns only if it would run the same.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { stringify } from 'yaml';
import { printYaml } from './manifest.js';
import type { KubernetesObject } from './objects.js';
import { runStep, type TakeoverStep } from './step.js';

function resultOf(items: readonly object[], step: TakeoverStep): string {
  const { findings, valuesFile } = runStep(items as KubernetesObject[], 'db', step);
  return findings.flatMap(({ text, remedy }) => [text, ...remedy]).join('\n') + valuesFile;
}

const manifestOf = (objects: readonly object[]) => objects.map((object) => `---\n${stringify(object)}`).join('');

function podSpec(image: string, command = ['etcd']) {
  const env = [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'root' } } }];
  return { containers: [{ name: 'etcd', image, command, env }] };
}

const set = (spec: object = podSpec('etcd:3.6'), replicas = 2, metadata = {}) => ({
  kind: 'StatefulSet',
  metadata: { name: 'db', ...metadata },
  spec: { replicas, template: { spec } },
});

const ofChart = (name = 'db') => set(undefined, 2, { name, labels: { 'quorate-chart': 'quorate' } });

const pod = (name: string, spec = podSpec('etcd:3.6'), status = 'True') => ({
  kind: 'Pod',
  metadata: { name, labels: { 'controller-revision-hash': 'db-a' } },
  spec,
  status: { conditions: [{ type: 'Ready', status }] },
});

const secret = (password: string) => ({ kind: 'Secret', metadata: { name: 'db' }, data: { root: btoa(password) } });

/** Helm's records. A status that ends in `+` is of a revision with the StatefulSet. */
const history = (statuses: string, kind = 'Secret', object: object = set()) =>
  statuses.split(' ').map((status, i) => {
    const manifest = manifestOf(status.endsWith('+') ? [object] : []);
    const revision = {
      version: i + 1,
      info: { status: status.replace('+', '') },
      manifest,
      config: { revision: i + 1 },
    };
    const release = gzipSync(JSON.stringify(revision)).toString('base64');
    const metadata = { name: `record-${i + 1}`, labels: { owner: 'helm', name: 'old' } };
    return { kind, metadata, data: { release: kind === 'Secret' ? btoa(release) : release } };
  });

const installed = set(undefined, 2, { annotations: { 'meta.helm.sh/release-name': 'old' } });
const detached = (...items: object[]) => resultOf(items, { kind: 'detached', newRelease: 'new' });

test('a release has the StatefulSet until an upgrade without it has succeeded', () => {
  for (const kind of ['Secret', 'ConfigMap']) {
    for (const statuses of [
      'deployed+',
      'deployed+ failed',
      'deployed+ pending-upgrade',
      'deployed failed+',
      'failed+',
    ])
      match(detached(installed, ...history(statuses, kind)), /^The release old still has/, statuses);
    for (const statuses of ['superseded+ deployed', 'superseded+ failed+ deployed failed', 'uninstalled+'])
      equal(detached(installed, ...history(statuses, kind)), '', statuses);
  }
  const ours = ofChart();
  equal(detached(ours, ...history('deployed+', 'Secret', ours)), '');
  equal(detached(set(), ...history('deployed+', 'Secret', set(undefined, 2, { name: 'db2' }))), '');
  equal(detached(pod('db-0')), '');
});

test('missing or unreadable input never counts as detached', () => {
  match(detached(), /neither the StatefulSet db nor its pods/);
  match(detached(installed), /release old, of which the input has no record/);
  match(detached(installed, { ...history('deployed')[0], data: { release: 'x' } }), /record-1 cannot be read/);
});

test('the new release may not take the name of an unrelated one', () => {
  const moving = (records: object[]) => resultOf([pod('db-0'), ...records], { kind: 'detached', newRelease: 'old' });
  match(moving(history('deployed')), /another release named old/);
  for (const records of [history('uninstalled'), history('failed+', 'Secret', ofChart())]) equal(moving(records), '');
});

test('the old values are those of the newest revision, and only if that is deployed', () => {
  const values = (statuses: string, release = 'old') =>
    resultOf(history(statuses).reverse(), { kind: 'oldValues', release });
  equal(values('superseded+ deployed+'), 'revision: 2\n');
  equal(values('superseded+ failed+ deployed+'), 'revision: 3\n');
  // An upgrade that timed out, a failed rollback, and an interrupted upgrade.
  for (const statuses of ['deployed+ failed+', 'deployed+ superseded+ failed+', 'deployed+ pending-upgrade+'])
    match(values(statuses), /^The newest revision of the release old is (failed|pending)/, statuses);
  match(values('superseded+ failed+ deployed'), /does not have the StatefulSet db/);
  match(values('deployed+', 'other'), /no record of the release other/);
});

test('strings that Helm would misread are quoted', () => {
  const strings = ['0o14', '0X1F', '\ta\n', 'y', '1_0', 'a\u0085b', 'plain/word:1'];
  equal(printYaml(strings), '- "0o14"\n- "0X1F"\n- "\\ta\\n"\n- "y"\n- "1_0"\n- "a\\u0085b"\n- plain/word:1\n');
});

const pods = [pod('db-0'), pod('db-1'), pod('db-1-0'), pod('db-takeover-12345')];
const revision = (spec: object = podSpec('etcd:3.6')) => ({
  kind: 'ControllerRevision',
  metadata: { name: 'db-a' },
  data: { spec: { template: { $patch: 'replace', spec } } },
});
const runningAs = (spec?: object) => [set(), ...pods, revision(spec), secret('now')];
const running = runningAs();
const returning = (rendered: readonly object[], live: readonly object[] = running, accepted: string[] = []) =>
  resultOf(live, { kind: 'return', manifest: manifestOf(rendered), saved: manifestOf([set()]), accepted });
const withEtcd = (fields: object) => ({ containers: [{ ...podSpec('etcd:3.6').containers[0], ...fields }] });
const withSpec = (fields: object) => ({ ...set(), spec: { ...set().spec, ...fields } });

test('the old chart may return if it changes nothing, also after a failed attempt', () => {
  const plain = { ...secret(''), data: undefined, stringData: { root: 'now' } };
  deepEqual(
    [[set()], [set(), secret('now')], [set(), plain]].map((rendered) => returning(rendered)),
    ['', '', ''],
  );
  equal(returning([set()], [...pods, revision()]), '');
  equal(returning([set(podSpec('etcd:3.6@sha256:1'))], runningAs(podSpec('docker.io/etcd@sha256:1'))), '');
});

test("defaults, checksums and the init container of Quorate's chart are no differences", () => {
  const stored = {
    ...withEtcd({
      imagePullPolicy: 'IfNotPresent',
      env: [{ name: 'ETCD_INITIAL_CLUSTER_STATE', value: 'existing' }, { name: 'EMPTY' }],
      resources: { limits: { cpu: '500m', memory: '1Gi' } },
    }),
    initContainers: [{ name: 'revert', command: ['quorateutl', 'revert'] }],
    volumes: [{ name: 'key', secret: { secretName: 'key', defaultMode: 256 } }],
    ...{ dnsPolicy: 'ClusterFirst', securityContext: {}, serviceAccount: 'db', serviceAccountName: 'db' },
  };
  const spec = {
    ...withEtcd({
      env: [
        { name: 'ETCD_INITIAL_CLUSTER_STATE', value: 'new' },
        { name: 'EMPTY', value: '' },
      ],
      resources: { limits: { cpu: 0.5, memory: '1024Mi' }, requests: {} },
    }),
    volumes: [{ name: 'key', secret: { secretName: 'key', defaultMode: 'OCTAL' } }],
    ...{ affinity: { podAffinity: null }, hostNetwork: false, serviceAccountName: 'db' },
  };
  const rendered = withSpec({ template: { metadata: { annotations: { 'checksum/token': '1' } }, spec } });
  const manifest = manifestOf([rendered]).replace('OCTAL', '0400');
  equal(resultOf(runningAs(stored), { kind: 'return', manifest, saved: manifestOf([set()]), accepted: [] }), '');
});

test('any other difference is named, and can be accepted', () => {
  const etcd = 'spec.template.spec.containers[etcd]';
  const env = [...(podSpec('').containers[0]?.env ?? []), { name: 'ETCD_CLIENT_CERT_AUTH', value: 'true' }];
  const app = (image: string) => ({ ...set(podSpec(image)), kind: 'Deployment' });
  const cases: [string, object[], object[]?][] = [
    [`${etcd}.image`, [set(podSpec('etcd:3.5'))]],
    [`${etcd}.image`, [set()], [...pods, revision(podSpec('etcd@sha256:1'))]],
    [`${etcd}.resources.limits.memory`, [set(withEtcd({ resources: { limits: { memory: '192Mi' } } }))]],
    [`${etcd}.env[ETCD_CLIENT_CERT_AUTH]`, [set()], runningAs(withEtcd({ env }))],
    [`${etcd}.env.order`, [set(withEtcd({ env: [...env].reverse() }))], runningAs(withEtcd({ env }))],
    [`${etcd}.securityContext.runAsUser`, [set(withEtcd({ securityContext: { runAsUser: 0 } }))]],
    [`${etcd}.futureField`, [set(withEtcd({ futureField: false }))]],
    ['spec.serviceName', [withSpec({ serviceName: 'other' })]],
    ['spec.volumeClaimTemplates', [withSpec({ volumeClaimTemplates: [{ metadata: { name: 'other' } }] })]],
    ['deployment/db.spec.containers[etcd].image', [set(), app('app:2')], [...running, app('app:1')]],
  ];
  for (const [path, rendered, live] of cases) {
    equal(/^The old chart would change (\S+) from/.exec(returning(rendered, live))?.[1], path);
    equal(returning(rendered, live, [path]), '', path);
    equal(returning(rendered, live, ['spec', 'deployment/db']), '', path);
    match(returning(rendered, live, [path.slice(0, -1)]), /would change/, path);
  }
});

test("the old chart may delete none of its release's objects, except those of Quorate's chart", () => {
  const claim = { kind: 'PersistentVolumeClaim', metadata: { name: 'store' } };
  const sources = [
    ['app', claim],
    ['app/charts/etcd', ofChart()],
    ['app/charts/etcd', { kind: 'Role', metadata: { name: 'db' } }],
  ] as const;
  const manifest = sources
    .map(([chart, each]) => `---\n# Source: ${chart}/templates/a.yaml\n${stringify(each)}`)
    .join('');
  const release = gzipSync(JSON.stringify({ version: 1, info: { status: 'deployed' }, manifest })).toString('base64');
  const live = [...running, { ...history('deployed', 'ConfigMap')[0], data: { release } }];
  match(returning([installed], live), /^The old chart would delete persistentvolumeclaim\/store\.\n.*store'?old\n$/);
  equal(returning([installed], live, ['persistentvolumeclaim/store']), 'old\n');
  equal(returning([installed, claim], live), 'old\n');
});

test('the old chart may never change the size or a password, or miss the pods', () => {
  const insisting = (rendered: object[], live = running) => returning(rendered, live, ['spec']);
  match(insisting([]), /renders no StatefulSet db/);
  match(insisting([set(undefined, 3)]), /would run 3 pods, but there are 2/);
  match(
    insisting([withSpec({ selector: { matchLabels: { component: 'etcd' } } })]),
    /does not select the running pods/,
  );
  match(insisting([set(), secret('random')]), /would replace root in the Secret db/);
  match(insisting([set(), secret('now')], [...pods, revision()]), /would replace root/);
});

test('the old chart may not change mounted data either, except for the key that signs tokens', () => {
  for (const volume of [{ secret: { secretName: 'db' } }, { projected: { sources: [{ secret: { name: 'db' } }] } }]) {
    const after = (keyFile: string) => {
      const env = [{ name: 'ETCD_AUTH_TOKEN', value: `jwt,priv-key=/keys/${keyFile},ttl=1h` }];
      const spec = { ...withEtcd({ env }), volumes: [volume] };
      return returning([set(spec), secret('random')], runningAs(spec));
    };
    match(after('jwt.pem'), /would replace root/);
    equal(after('root'), '');
  }
  const spec = { ...podSpec('etcd:3.6'), volumes: [{ configMap: { name: 'db' } }] };
  const config = (text: string) => ({ kind: 'ConfigMap', metadata: { name: 'db' }, data: { file: text } });
  match(returning([set(spec), config('b')], [...runningAs(spec), config('a')]), /replace file in the ConfigMap db/);
  const other = { ...config(''), data: { quota: '1' } };
  const live = [...runningAs(spec), config('a')];
  const paths = returning([set(spec, 2, installed.metadata), other], live).match(/(?<=would change )\S+/g);
  deepEqual(paths, ['configmap/db.quota', 'configmap/db.file']);
});

test('the old chart may not return before every pod runs etcd again', () => {
  const ours = podSpec('quorate', ['quorate']);
  match(returning([set()], [set(ours), ...pods]), /Go back first/);
  match(returning([set()], [set(), pod('db-0', ours), pod('db-1')]), /Go back first/);
  match(returning([set()], [set(), pod('db-0', undefined, 'False'), pod('db-1')]), /db-0 is not ready/);
  for (const live of [[set(), pod('db-0')], [pod('db-0')]])
    match(returning([set()], live), /^The pod db-1 is missing.\n.*$/);
  match(returning([set()], []), /neither the StatefulSet db nor its pods/);
  match(returning([set()], pods), /lacks the ControllerRevision/);
  match(
    resultOf(running, { kind: 'return', manifest: manifestOf([set()]), saved: '', accepted: [] }),
    /--old-statefulset/,
  );
});

test("a return names only a release in which Quorate's chart has this StatefulSet", () => {
  const release = (statuses: string, object: object) =>
    returning([set()], [...running, ...history(statuses, 'Secret', object)]);
  equal(release('deployed+', ofChart()), 'old\n');
  equal(release('deployed+', ofChart('other')), '');
  equal(release('uninstalled+', ofChart()), '');
  equal(release('deployed+', set()), '');
});
