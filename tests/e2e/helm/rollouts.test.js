// @ts-check
// Proves: the last release's chart upgrades to this one. With the feature gate MaxUnavailableStatefulSet, which is on in Kubernetes
// 1.35.0 to 1.35.3 and from 1.37, the hook allows the upgrade that fixes a pod, and the manual's undo works.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { connect } from '../../../dist/client/index.js';
import { ControlPlane, nodeAddress } from '../../harness/kubernetes/control-plane.js';
import { newChart as chart } from '../../harness/kubernetes/takeover.js';
import { startTraffic } from '../../harness/kubernetes/traffic.js';
import { shellBlocksOf } from '../../harness/manual.js';
import { outputOf } from '../../harness/processes.js';
import { root } from '../../harness/programs.js';
import { lastRelease } from '../../harness/releases.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Node } from './node.js';

/** @import { Scope } from '../../harness/scope.js' */

const plane = await ControlPlane.start({ after }, [], ['--feature-gates=MaxUnavailableStatefulSet=true']);

/** @param {Scope} scope */
function trafficOf(scope) {
  const etcd = connect(`http://${nodeAddress}:2379`, { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
  defer(scope, () => etcd.close());
  return startTraffic(scope, etcd, { ttlSeconds: 30, pauseMs: 50, timeoutMs: 3000 });
}

test('the last release upgrades, and keeps the claim template that the chart renders', async (t) => {
  const { commit } = lastRelease;
  const namespace = `from-${commit}`;
  const { helm } = await plane.createNamespace(namespace);
  const node = new Node(t, plane, { namespace, service: 'quorate' });
  const dir = tempDir(t);
  await outputOf(['sh', '-c', `git archive ${commit}:deploy/helm | tar -x -C "$0"`, dir], { cwd: root });
  await helm('install', 'quorate', join(dir, 'quorate'));
  await node.settled();
  const checkTraffic = await trafficOf(t);
  await helm('upgrade', 'quorate', chart, '--reuse-values', '--set=podLabels.round=first');
  await node.settled();
  await checkTraffic();

  const rendered = parse(await helm('template', 'quorate', chart, '--show-only=templates/statefulset.yaml'));
  const live = await plane.call('GET', `/apis/apps/v1/namespaces/${namespace}/statefulsets/quorate`);
  const [wanted, found] = [rendered, live].map(({ spec }) => spec.volumeClaimTemplates[0]);
  deepEqual([wanted.apiVersion, wanted.kind], [found.apiVersion, found.kind]);
  await helm('rollback', 'quorate', '1');
  await node.settled();
  await checkTraffic();
});

test('no ready pod stops while another is broken', async (t) => {
  const { helm, kubectl } = await plane.createNamespace('limited');
  const node = new Node(t, plane, { namespace: 'limited', service: 'quorate' });
  await helm('install', 'quorate', chart);
  await node.settled();
  const checkTraffic = await trafficOf(t);

  await t.test('the hook allows the upgrade that fixes the first pod', async () => {
    const [broken, ...others] = [0, 1, 2].map((i) => node.member(`quorate-${i}`));
    ok(broken);
    broken.isHalted = true;
    await broken.process?.stop('SIGKILL');
    await waitFor('the pod to fail', () => !broken.isReady);
    await helm('upgrade', 'quorate', chart, '--set=podLabels.round=first');
    await sleep(3000);
    ok(others.every((pod) => !pod.isDeleted));
    await kubectl('delete', 'pod', 'quorate-0');
    await node.settled();
    await checkTraffic();
  });

  await t.test('an upgrade that broke the last pod is undone as the manual says', async () => {
    await helm('upgrade', 'quorate', chart, '--reuse-values', '--set=extraArgs={--no-such-flag}');
    await waitFor('the pod to fail', () => node.takeFaults().includes('no-such-flag'));
    const broken = node.member('quorate-2');
    const [rollBack = '', deletePod = ''] =
      shellBlocksOf('helm.md')
        .get('Upgrade')?.[0]
        ?.split(/ &&\s+|\n/) ?? [];
    await helm(...rollBack.split(' ').slice(1));
    await sleep(3000);
    equal(broken.isDeleted, false);
    await kubectl(...deletePod.split(' ').slice(1));
    broken.faults.length = 0;
    await node.settled();
    await checkTraffic();
  });
});
