// @ts-check
// Proves: the commands of docs/how-to/takeover.md move real etcd members to the chart and back, under a real API server
// and controllers, and lose no write, event, lease or lock. Mistakes stop the move without harm. No kubelet runs the pods.
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Channel } from '../../../dist/client/channel/channel.js';
import { connect } from '../../../dist/client/index.js';
import { authService } from '../../../dist/gen/api.js';
import { ControlPlane, nodeAddress } from '../../harness/kubernetes/control-plane.js';
import {
  Guide,
  newChart,
  oldCertificates,
  oldChart,
  oldValues,
  rootPassword,
} from '../../harness/kubernetes/takeover.js';
import { enableAuth, startTraffic } from '../../harness/kubernetes/traffic.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Node } from './node.js';

/** @import { TestContext } from 'node:test' */
/** @import { ConnectOptions } from '../../../dist/client/index.js' */

const plane = await ControlPlane.start({ after }, ['garbagecollector']);
const detach = 'Detach etcd from the old release';
const back = 'Return to the old chart';

/**
 * @param {TestContext} t
 * @param {string} namespace
 * @param {{ hasTls?: boolean, hasUsers?: boolean, isVerified?: boolean, ttlSeconds?: number }} options
 * @param {(guide: Guide) => Promise<unknown>} install
 */
async function startOld(
  t,
  namespace,
  { hasTls = false, hasUsers = false, isVerified = true, ttlSeconds = 15 },
  install,
) {
  const { putSecret, kubectl } = await plane.createNamespace(namespace);
  const node = new Node(t, plane, { namespace, service: 'etcd' });
  const guide = new Guide(t, plane, namespace);
  const { secret, client } = oldCertificates(t, namespace);
  await putSecret('etcd-certs', secret);
  await install(guide);
  await node.settled();
  const clientOf = (/** @type {ConnectOptions} */ options = {}) => {
    const timeouts = { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 };
    const etcd = connect(`http${hasTls ? 's' : ''}://${nodeAddress}:2379`, {
      ...timeouts,
      ...(hasTls && (isVerified ? client : { tls: { isSelfSigned: true } })),
      ...options,
    });
    defer(t, () => etcd.close());
    return etcd;
  };
  if (hasUsers) await enableAuth(clientOf(), rootPassword);
  const as = (/** @type {string} */ user, /** @type {string} */ password) =>
    clientOf(hasUsers ? { auth: { user, password } } : {});
  const admin = as('root', rootPassword);
  const checkTraffic = await startTraffic(t, as('app', 'app'), { ttlSeconds, pauseMs: 20, timeoutMs: 3000 });
  const ids = async () => (await admin.cluster.members()).map(({ name, id }) => `${name} ${id}`).sort();
  const founders = await ids();
  /** Waits until all pods run `program`, and checks that the members are the same and nothing is lost. */
  const runs = async (/** @type {string} */ program, /** @type {string} */ step) => {
    await node.settled();
    deepEqual([...new Set(node.members.map(({ object }) => object.spec.containers[0].name))], [program]);
    deepEqual(await ids(), founders);
    t.diagnostic(`${step}: ${await checkTraffic()}`);
  };
  /** Runs a command whose rollout gets stuck, and waits for the pod's complaint. */
  const getsStuck = async (/** @type {string} */ command, /** @type {RegExp} */ complaint) => {
    await guide.shell(command);
    await waitFor(String(complaint), () => complaint.test(node.takeFaults()));
  };
  /** Runs a command that replaces the stuck pod, whose last complaints do not count. */
  const mends = async (/** @type {() => Promise<unknown>} */ act) => {
    const stuck = node.members.filter((pod) => !pod.isReady);
    await act();
    await waitFor('the stuck pod to end', () => stuck.every((pod) => pod.sandbox === undefined));
    for (const pod of stuck) pod.faults.length = 0;
  };
  const logIn = async () => {
    const channel = new Channel({ endpoints: [`https://${nodeAddress}:2379`], ...client });
    defer(t, () => channel.close());
    return (await channel.call(authService.authenticate, { name: 'app', password: 'app' })).token;
  };
  return { node, guide, kubectl, clientOf, logIn, admin, ids, founders, runs, getsStuck, mends };
}

/** @param {Node} node */
async function metricsOf(node) {
  const pod = node.member('etcd-0');
  return (await fetch(`http://${pod.sandbox?.address}:${pod.portOf('metrics')}/metrics`)).text();
}

/** Makes the saved values those of a release whose chart has made up root's password. */
const forgetPassword = (/** @type {Guide} */ guide) =>
  guide.shell(`sed -i 's/rootPassword: .*/rootPassword: ""/' old-values.yaml`);

const storedPassword = async (/** @type {Guide} */ guide) =>
  atob(await guide.shell("kubectl get secret $NAME -o jsonpath='{.data.etcd-root-password}'"));

for (const { replicas, tag, ttlSeconds } of [
  { replicas: 3, tag: '3.5.21', ttlSeconds: 15 },
  { replicas: 3, tag: '3.6.4', ttlSeconds: 15 },
  { replicas: 1, tag: '3.6.4', ttlSeconds: 60 },
])
  test(`${replicas} of etcd ${tag} with TLS and users move in and back`, async (t) => {
    const values = oldValues({ replicas, tag, hasTls: true, env: { ETCD_QUOTA_BACKEND_BYTES: '4294967296' } });
    const options = { hasTls: true, hasUsers: true, ttlSeconds };
    const namespace = `move-${replicas}-${tag.replaceAll('.', '')}`;
    const { node, guide, kubectl, clientOf, logIn, admin, runs } = await startOld(t, namespace, options, (guide) =>
      guide.installOld(values),
    );
    const withToken = clientOf({ auth: { token: await logIn() } });
    const others = () =>
      kubectl(
        'get',
        'svc,pvc,pdb,netpol,secret',
        '--selector=app.kubernetes.io/name=etcd',
        '--output=jsonpath={.items[*].metadata.uid}',
      );
    const clusterId = async () =>
      /"cluster_id":(\d+)/.exec(await ask(node, 'endpoint', 'status', '--write-out=json'))?.[1];
    const before = [await others(), await clusterId()];
    ok(before[1]);
    const isUnchanged = async () => {
      deepEqual([await others(), await clusterId()], before);
      ok(await withToken.get('/app/leased', { revision: 2 }));
      await rejects(withToken.get('/other'), /permission denied/);
      match(await metricsOf(node), /^etcd_server_quota_backend_bytes (4294967296|4.294967296e\+09)$/m);
    };

    const first = node.members;
    await guide.follow('Get the values');
    await guide.follow('Check the cluster');
    await guide.follow(detach, 0);
    await guide.follow(detach, 1);
    await runs('etcd', 'checks');
    deepEqual(node.members, first);

    await guide.follow('Move', 0);
    await guide.follow('Move', 1);
    // The release is gone, so this must not replace its saved values.
    await rejects(guide.follow(detach, 0), /no record of the release/);
    await rejects(guide.follow(back), /Not all pods have gone back/);
    await runs('quorate', 'move');
    await isUnchanged();
    const env = node
      .member('etcd-0')
      .object.spec.containers[0].env.map((/** @type {{ name: string }} */ { name }) => name);
    ok(!env.join().includes('COMPACTION'));

    await guide.follow('Finish');
    await runs('quorate', 'finish');
    match(JSON.stringify(node.member('etcd-0').object), /QUORATE_REPLACE_LOST_MEMBER/);

    await guide.follow('Go back');
    await runs('etcd', 'back');
    await isUnchanged();
    equal((await admin.maintenance.status()).version.slice(0, 3), tag.slice(0, 3));

    await forgetPassword(guide);
    await guide.shell(`sed -i.right 's/${tag}/3.4.37/' old-values.yaml`);
    await rejects(guide.follow(back), /would change \S+image from \S+ to "registry.example.com\/etcd:3.4.37"/);
    await guide.shell('helm status $NEW && mv old-values.yaml.right old-values.yaml');
    await guide.follow(back);
    equal(await storedPassword(guide), rootPassword);
    ok(node.members.every(({ object }) => object.spec.initContainers === undefined));
    await runs('etcd', 'old chart');
    await isUnchanged();
  });

/**
 * Runs quoratectl as root in the first pod of a cluster with TLS.
 *
 * @param {Node} node
 * @param {...string} args
 */
async function ask(node, ...args) {
  const pod = node.member('etcd-0');
  const certs = '/opt/bitnami/etcd/certs/client';
  const url = `https://etcd-0.etcd-headless.${pod.object.metadata.namespace}.svc.cluster.local:2379`;
  const flags = [
    `--endpoints=${url}`,
    `--cacert=${certs}/ca.crt`,
    `--cert=${certs}/cert.pem`,
    `--key=${certs}/key.pem`,
  ];
  const tool = pod.sandbox?.start(['quoratectl', ...flags, `--user=root:${rootPassword}`, ...args], {
    env: {},
    logFile: '/dev/null',
  });
  equal(await tool?.exited, 0, tool?.tail);
  return tool?.stdout ?? '';
}

test('mistakes stop the move without harm', async (t) => {
  const values = oldValues({
    replicas: 3,
    tag: '3.5.21',
    hasTls: false,
    env: { ETCD_QUOTA_BACKEND_BYTES: '3000000000' },
  });
  const old = await startOld(t, 'mistakes', {}, (guide) => guide.installOld(values));
  const { node, guide, admin, runs, getsStuck, mends } = old;
  const upgrade = 'helm upgrade --install $NEW $CHART -f values.yaml';
  await guide.follow('Get the values');

  // A member that no pod stands for would count toward the quorum.
  const member = await waitFor('a learner', () =>
    admin.cluster.add(['http://127.0.0.1:1'], { isLearner: true }).catch(() => false),
  );
  await guide.follow(detach, 0);
  await guide.follow(detach, 1);
  const first = node.members;
  await rejects(guide.follow('Move'), /etcd-takeover/);
  match(node.takeFaults(), /127\.0\.0\.1:1 is not expected/);
  deepEqual(node.members, first);
  await admin.cluster.remove(member.id);
  await guide.shell('helm uninstall $NEW && kubectl create -f old-statefulset.yaml');
  await runs('etcd', 'given up');
  deepEqual(node.members, first);
  await guide.shell('kubectl delete statefulset $NAME --cascade=orphan');

  await rejects(guide.shell(`${upgrade} --set-string takeover.etcdVersion=3.6`), /etcd-takeover/);
  match(node.takeFaults(), /runs etcd 3.5, but the way back is prepared for 3.6/);
  await rejects(guide.shell(`${upgrade} --set quotaBackendBytes=0`), /etcd-takeover/);
  match(node.takeFaults(), /quota would drop from 3000000000 to 2147483648/);
  await getsStuck(`${upgrade} --set persistence.path=wrong`, /--require-data is set/);
  const volume = await node.member('etcd-2').volumeOf('data-etcd-2');
  deepEqual(readdirSync(volume), ['data']);
  await sleep(3000);
  deepEqual(
    node.members
      .filter((pod) => first.includes(pod))
      .map(({ name }) => name)
      .sort(),
    ['etcd-0', 'etcd-1'],
  );
  await rejects(
    guide.shell(`${upgrade} --set persistence.path=wrong,replicaCount=1`),
    /cannot be changed during a takeover/,
  );
  await mends(() => guide.follow('Go back'));
  await runs('etcd', 'back from a wrong path');

  await guide.shell(`${upgrade} && kubectl rollout status statefulset/$NAME`);
  await runs('quorate', 'move');
  equal(await admin.auth.isEnabled(), false);
  await rejects(
    guide.shell(`${upgrade} --set persistence.path=wrong,takeover.enabled=false`),
    /path cannot be changed/,
  );
  await rejects(
    guide.shell('helm upgrade $NEW $CHART --set takeover.enabled=false'),
    /would delete the StatefulSet etcd/,
  );
  await rejects(guide.shell(`${upgrade} --set takeover.revert=true,takeover.replicaCount=1`), /the old pods were 1/);

  // The way back begins while the second pod is down.
  const down = node.member('etcd-1');
  down.isHalted = true;
  await down.process?.stop('SIGKILL');
  await waitFor('the pod to fail', () => !down.isReady);
  await rejects(guide.follow('Go back'), /etcd-check/);
  match(node.takeFaults(), /not ready: etcd-1/);
  await rejects(guide.follow('Move'), /etcd-check/);
  match(node.takeFaults(), /not ready: etcd-1/);
  await guide.shell(`${upgrade} --set takeover.revert=true,skipQuorumCheck=true && kubectl delete pod etcd-1`);
  await runs('etcd', 'back with a failed pod');
  await guide.shell(upgrade);
  await runs('quorate', 'second move');

  // A volume is lost.
  const lost = node.member('etcd-2');
  lost.isHalted = true;
  await lost.process?.stop('SIGKILL');
  rmSync(join(volume, 'data'), { recursive: true });
  await getsStuck('kubectl delete pod etcd-2', /--require-data is set/);
  deepEqual(await old.ids(), old.founders);
  await mends(() => guide.follow('Finish'));
  await node.settled();
  const replaced = await old.ids();
  notEqual(replaced[2], old.founders[2]);
  old.founders[2] = replaced[2] ?? '';
  await runs('quorate', 'a lost volume');
  equal(await admin.auth.isEnabled(), false);

  const finalize = node.member('etcd-0').exec(['quoratectl', 'migrate', 'finalize']);
  equal(await finalize.exited, 0, finalize.tail);
  await getsStuck(`${upgrade} --set takeover.revert=true`, /version 3.7, which this etcd cannot run/);
  await mends(() => guide.shell(`${upgrade} && kubectl rollout status statefulset/$NAME`));
  await runs('quorate', 'a refused way back');
});

test('a single member never starts empty', async (t) => {
  const values = oldValues({ replicas: 1, tag: '3.6.4', hasTls: false });
  const { guide, runs, getsStuck, mends } = await startOld(t, 'alone', { ttlSeconds: 180 }, (guide) =>
    guide.installOld(values),
  );
  await guide.follow('Get the values');
  await rejects(guide.shell('helm install $NEW $CHART -f values.yaml'), /detach etcd from it first/);
  await rejects(guide.follow(detach, 1), /Annotate the objects first/);
  await guide.follow(detach, 0);
  await rejects(guide.follow('Move'), /still has the StatefulSet/);
  await rejects(guide.follow('Move', 1));
  await guide.follow(detach, 1);
  await guide.shell(
    `sed -i 's/^  path: data/  path: wrong/' values.yaml; kubectl delete statefulset $NAME --cascade=orphan`,
  );
  await getsStuck('helm install $NEW $CHART -f values.yaml', /--require-data is set/);
  await rejects(guide.follow('Finish'), /might start empty/);
  await mends(() => guide.shell('helm upgrade $NEW $CHART --reuse-values --set persistence.path=data'));
  await runs('quorate', 'a wrong path');
});

test('certificates that etcd has generated stay in use', async (t) => {
  const values = oldValues({ replicas: 3, tag: '3.6.4', hasTls: false });
  const tls = { secureTransport: true, useAutoTLS: true };
  const generated = { ...values, auth: { ...values.auth, client: tls, peer: tls } };
  const options = { hasTls: true, hasUsers: true, isVerified: false };
  const { guide, runs } = await startOld(t, 'generated', options, (guide) => guide.installOld(generated));
  for (const heading of ['Get the values', detach]) await guide.follow(heading);
  await guide.follow(detach, 1);
  await guide.follow('Move');
  await runs('quorate', 'move');
  await guide.follow('Go back');
  await runs('etcd', 'back');
});

/** @type {(guide: Guide, chart: string, name: string, values: string) => void} */
function writeParent({ dir }, chart, name, values) {
  const parent = join(dir, 'parent');
  rmSync(parent, { recursive: true, force: true });
  mkdirSync(parent);
  cpSync(chart, join(parent, 'charts', name), { recursive: true });
  const dependencies = [{ name, version: '>0.0.0', alias: 'etcd', condition: 'etcd.enabled' }];
  writeFileSync(
    join(parent, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'app', version: '1.0.0', dependencies }),
  );
  writeFileSync(join(parent, 'values.yaml'), `etcd:\n${values.replace(/^/gm, '  ')}`);
}

/**
 * Installs a parent chart. The old chart comes back without being told root's password.
 *
 * @param {TestContext} t
 * @param {string} namespace
 */
async function startParent(t, namespace) {
  const values = oldValues({ replicas: 1, tag: '3.5.21', hasTls: false });
  const { guide, runs } = await startOld(t, namespace, { hasUsers: true, ttlSeconds: 60 }, (guide) => {
    guide.subchart = 'etcd';
    writeParent(guide, oldChart, 'etcd', JSON.stringify(values));
    return guide.shell('helm install $OLD $PARENT_CHART');
  });
  await guide.follow('Get the values');
  await guide.follow('Check the cluster');
  await guide.follow(detach, 0);
  const returns = async () => {
    writeParent(guide, oldChart, 'etcd', JSON.stringify({ ...values, auth: { ...values.auth, rbac: {} } }));
    await rejects(guide.shell(`SUB=\n${guide.blockOf(back, 0)}`), /would replace etcd-root-password/);
    await guide.follow(back);
    equal(await storedPassword(guide), rootPassword);
    await runs('etcd', 'old subchart');
  };
  return { guide, runs, returns };
}

test('a subchart moves out of its parent and back', async (t) => {
  const { guide, runs, returns } = await startParent(t, 'detached');
  writeFileSync(join(guide.dir, 'external-etcd.yaml'), 'externalEtcd: { host: etcd }\n');
  const savedValues = () => readFileSync(join(guide.dir, 'old-values.yaml'), 'utf8');
  const saved = savedValues();
  const refused = join(guide.dir, 'parent', 'templates', 'refused.yaml');
  mkdirSync(join(refused, '..'), { recursive: true });
  writeFileSync(refused, JSON.stringify({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'no-ports' } }));
  await rejects(guide.follow('Detach a subchart'), /no-ports/);
  await rejects(guide.follow('Move'), /Its last upgrade has not succeeded/);
  await rejects(guide.follow(detach, 0), /newest revision of the release etcd is failed/);
  rmSync(refused);
  await guide.follow('Detach a subchart');
  await rejects(guide.follow(detach, 0), /If you have detached it already/);
  equal(savedValues(), saved, 'a second attempt keeps the values that have etcd');
  await guide.follow('Move');
  await runs('quorate', 'move');
  await guide.follow('Go back');
  await returns();
});

test('the chart replaces a subchart', async (t) => {
  const { guide, runs, returns } = await startParent(t, 'parent');
  writeParent(guide, newChart, 'quorate', readFileSync(join(guide.dir, 'values.yaml'), 'utf8'));
  await guide.follow('Replace a subchart', 0);
  await runs('quorate', 'move');
  writeParent(guide, oldChart, 'etcd', JSON.stringify(oldValues({ replicas: 1, tag: '3.5.21', hasTls: false })));
  await rejects(guide.follow(back), /Not all pods have gone back/);
  writeParent(guide, newChart, 'quorate', readFileSync(join(guide.dir, 'values.yaml'), 'utf8'));
  await guide.shell('helm upgrade $OLD $PARENT_CHART --set etcd.takeover.revert=true');
  await guide.shell('kubectl rollout status statefulset/$NAME');
  await returns();
});

test('a hand-written StatefulSet moves the same way', async (t) => {
  const manifest = join(import.meta.dirname, 'hand-written.yaml');
  const { node, guide, runs } = await startOld(t, 'manual', {}, (guide) => guide.shell(`kubectl apply -f ${manifest}`));
  await guide.follow('Get the values');
  await guide.follow('Check the cluster');
  await guide.follow('Keep Argo CD and Flux from pruning');
  match(await guide.shell('kubectl get service -o yaml'), /sync-options: Prune=false,Delete=false/);
  await guide.follow('Move');
  await runs('quorate', 'move');
  match(
    node.member('etcd-1').process?.stderr ?? '',
    /"auto-compaction-mode":"revision","auto-compaction-retention":"[^"]+"/,
  );
  await guide.follow('Go back');
  await runs('etcd', 'back');
});

test("a StatefulSet in the layout of etcd's manual moves, goes back, and moves again", async (t) => {
  const manifest = join(import.meta.dirname, 'separate-log.yaml');
  const { guide, runs } = await startOld(t, 'log', {}, (guide) => guide.shell(`kubectl apply -f ${manifest}`));
  for (const heading of ['Get the values', 'Check the cluster', 'Move']) await guide.follow(heading);
  await runs('quorate', 'move');
  await guide.follow('Go back');
  await runs('etcd', 'back');
  await rejects(
    guide.shell(`sed '/--wal-dir/d' values.yaml | helm upgrade $NEW $CHART -f - --set takeover.revert=true`),
    /must keep --wal-dir/,
  );
  await guide.shell('helm upgrade $NEW $CHART -f values.yaml --set takeover.enabled=false,skipQuorumCheck=true');
  await guide.shell('kubectl rollout status statefulset/$NAME');
  await runs('quorate', 'again');
  await rejects(
    guide.shell('helm upgrade $NEW $CHART --reuse-values --set extraArgs={--log-level=warn}'),
    /must keep --wal-dir/,
  );
  await rejects(
    guide.shell('helm upgrade $NEW $CHART --reuse-values --set backup.to=s3://b,backup.restoreTo=latest'),
    /remove --wal-dir/,
  );
  const editLive = (/** @type {string} */ script) =>
    guide.shell(`kubectl get statefulset $NAME -o json | sed '/resourceVersion/d; ${script}' | kubectl replace -f -`);
  // A wrong persistence.path can be corrected.
  await editLive('s#quorate/wal"#quorate/wrong/wal"#');
  await guide.shell('helm upgrade $NEW $CHART -f values.yaml --set skipQuorumCheck=true --dry-run=server');
  // A restored release lacks the flag, but the saved values still have it.
  await editLive('s/--wal-dir=[^"]*/--log-level=warn/');
  await rejects(guide.follow('Go back'), /logs in the default place/);
  await editLive('s/"name": "quorate",/"name": "etcd",/');
  await rejects(guide.follow('Go back'), /logs in the default place/);
});
