// Proves: the move waits until no release has the StatefulSet, and the old chart returns only if it would run the same.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { stringify } from 'yaml';
import type { KubernetesObject } from './objects.js';
import { runStep, type TakeoverStep } from './step.js';

function verdict(items: readonly object[], step: TakeoverStep): string {
  const { findings, valuesFile } = runStep(items as KubernetesObject[], 'db', step);
  return findings.flatMap(({ text, remedy }) => [text, ...remedy]).join('\n') + valuesFile;
}

const manifestOf = (objects: readonly object[]) => objects.map((object) => `---\n${stringify(object)}`).join('');

function podSpec(image: string, command = ['etcd']) {
  const env = [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'root' } } }];
  return { containers: [{ name: 'etcd', image, command, env }] };
}

const set = (spec = podSpec('etcd:3.6'), replicas = 2, metadata = {}) => ({
  kind: 'StatefulSet',
  metadata: { name: 'db', ...metadata },
  spec: { replicas, template: { spec } },
});

const pod = (name: string, spec = podSpec('etcd:3.6'), status = 'True') => ({
  kind: 'Pod',
  metadata: { name },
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
const detached = (...items: object[]) => verdict(items, { kind: 'detached' });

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
  const ours = set(undefined, 2, { labels: { 'quorate-chart': 'quorate' } });
  equal(detached(ours, ...history('deployed+', 'Secret', ours)), '');
  equal(detached(set(), ...history('deployed+', 'Secret', set(undefined, 2, { name: 'db2' }))), '');
  equal(detached(pod('db-0')), '');
});

test('missing or unreadable input never counts as detached', () => {
  match(detached(), /neither the StatefulSet db nor its pods/);
  match(detached(installed), /release old, of which the input has no record/);
  match(detached(installed, { ...history('deployed')[0], data: { release: 'x' } }), /record-1 cannot be read/);
});

test('the old values are those that last ran the StatefulSet', () => {
  const values = (statuses: string, release = 'old') =>
    verdict(history(statuses).reverse(), { kind: 'oldValues', release });
  equal(values('superseded+ deployed+'), 'revision: 2\n');
  equal(values('deployed+ failed+'), 'revision: 1\n');
  equal(values('superseded+ superseded+ failed deployed'), 'revision: 2\n');
  match(values('deployed'), /no successful revision/);
  match(values('deployed+', 'other'), /no successful revision/);
});

const pods = [pod('db-0'), pod('db-1'), pod('db-1-0'), pod('db-takeover-12345')];
const running = [set(), ...pods, secret('now')];
const returning = (rendered: readonly object[], live: readonly object[] = running) =>
  verdict(live, { kind: 'return', manifest: manifestOf(rendered) });

test('the old chart may return if it changes nothing, also after a failed attempt', () => {
  const plain = { ...secret(''), data: undefined, stringData: { root: 'now' } };
  deepEqual(
    [[set()], [set(), secret('now')], [set(), plain]].map((rendered) => returning(rendered)),
    ['', '', ''],
  );
  equal(returning([set()], pods), '');
  equal(returning([set(podSpec('etcd:latest@sha256:1'))], [set(podSpec('docker.io/etcd@sha256:1')), ...pods]), '');
});

test('the old chart may not change an image, the size or a password', () => {
  match(returning([]), /renders no StatefulSet db/);
  match(returning([set(podSpec('etcd:3.5'))]), /would start etcd:3.5, but etcd runs etcd:3.6/);
  match(returning([set(podSpec('etcd:3.5'))], pods), /would start etcd:3.5/);
  match(returning([set(podSpec('etcd:latest'))], [set(podSpec('etcd@sha256:1')), ...pods]), /would start etcd:latest/);
  match(returning([set(undefined, 3)]), /would run 3 pods, but there are 2/);
  match(returning([set(), secret('random')]), /would replace root in the Secret db/);
  match(returning([set(), secret('now')], pods), /would replace root/);
  const app = (image: string) => ({ ...set(podSpec(image)), kind: 'Deployment' });
  match(
    returning([set(), app('app:2')], [...running, app('app:1')]),
    /would start app:2, but deployment\/db runs app:1/,
  );
});

test('the old chart may not change a mounted Secret either, except for the key that signs tokens', () => {
  for (const volume of [{ secret: { secretName: 'db' } }, { projected: { sources: [{ secret: { name: 'db' } }] } }]) {
    const after = (keyFile: string) => {
      const env = [{ name: 'ETCD_AUTH_TOKEN', value: `jwt,priv-key=/keys/${keyFile},ttl=1h` }];
      const spec = { containers: [{ name: 'etcd', image: 'etcd:3.6', env }], volumes: [volume] };
      return returning([set(), secret('random')], [{ ...set(), spec: { template: { spec } } }, ...pods, secret('now')]);
    };
    match(after('jwt.pem'), /would replace root/);
    equal(after('root'), '');
  }
});

test('the old chart may not return before every pod runs etcd again', () => {
  const ours = podSpec('quorate', ['quorate']);
  match(returning([set()], [set(ours), ...pods]), /Go back first/);
  match(returning([set()], [set(), pod('db-0', ours), pod('db-1')]), /Go back first/);
  match(returning([set()], [set(), pod('db-0', undefined, 'False'), pod('db-1')]), /db-0 is not ready/);
  match(returning([set()], []), /neither the StatefulSet db nor its pods/);
});
