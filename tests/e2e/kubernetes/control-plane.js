// @ts-check
/**
 * A control plane on etcd 3.5, as kubeadm sets it up: its certificates, its manifests, and members that join as
 * learners. Each machine has a member and an API server that uses only this member.
 */
import { cpSync, writeFileSync } from 'node:fs';
import { kubernetesVersion } from '../../harness/kubernetes/programs.js';
import { Machine } from './machine.js';

/** @import { Scope } from '../../harness/scope.js' */

const sharedFiles = ['ca', 'front-proxy-ca', 'etcd/ca'].flatMap((name) => [`${name}.crt`, `${name}.key`]);
sharedFiles.push('sa.key', 'sa.pub');

/**
 * @param {Scope} scope
 * @param {{ watchCache: boolean }[]} apiServers Without its cache, an API server hands each watch to its member.
 * @param {string} [settings] More lines for kubeadm's `ClusterConfiguration`.
 */
export async function startControlPlane(scope, apiServers, settings = '') {
  /** @type {Machine[]} */
  const machines = [];
  for (const { watchCache } of apiServers) {
    const machine = await Machine.start(scope, machines.length + 1);
    const [first = machine] = machines;
    writeFileSync(machine.path('/etc/kubeadm.yaml'), configuration(machine, first, watchCache) + settings);
    await (machine === first ? init(machine) : join(machine, first));
    await register(machine);
    if (machine === first) await phases(machine, 'upload-config all', 'bootstrap-token');
    machines.push(machine);
  }
  for (const machine of machines) await machine.untilReady('kube-apiserver');
  return machines;
}

/**
 * @param {Machine} machine
 * @param {Machine} first
 * @param {boolean} watchCache
 */
function configuration({ name, address }, first, watchCache) {
  return `apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration: { name: ${name} }
localAPIEndpoint: { advertiseAddress: ${address} }
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v${kubernetesVersion}
controlPlaneEndpoint: ${first.address}:6443
apiServer: { extraArgs: [{ name: watch-cache, value: "${watchCache}" }] }
`;
}

/**
 * @param {Machine} machine
 * @param {...string} names
 */
function phases(machine, ...names) {
  return machine.shell(names.map((name) => `kubeadm init phase ${name} --config /etc/kubeadm.yaml`).join('\n'));
}

/** @param {Machine} machine */
async function init(machine) {
  await phases(machine, 'certs all', 'kubeconfig all', 'etcd local');
  await machine.untilReady('etcd');
  await phases(machine, 'control-plane apiserver');
  await machine.untilReady('kube-apiserver');
}

/**
 * @param {Machine} machine
 * @param {Machine} first
 */
async function join(machine, first) {
  for (const name of sharedFiles)
    cpSync(first.path(`/etc/kubernetes/pki/${name}`), machine.path(`/etc/kubernetes/pki/${name}`));
  await phases(machine, 'certs all', 'kubeconfig admin');
  // The phase that adds the member cannot be run by its name.
  const others =
    'preflight,control-plane-prepare,kubelet-start,kubelet-wait-bootstrap,control-plane-join,wait-control-plane';
  await machine.shell(`kubeadm join --control-plane --discovery-file $KUBECONFIG --skip-phases ${others}`);
  await phases(machine, 'control-plane apiserver');
}

/**
 * Creates the node and the mirror of its etcd pod, as a kubelet would. kubeadm finds the members through these pods.
 *
 * @param {Machine} machine
 */
async function register(machine) {
  const { name } = machine;
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name, labels: { 'kubernetes.io/hostname': name } } };
  const pod = machine.manifest('etcd');
  pod.metadata.name = `etcd-${name}`;
  pod.metadata.annotations['kubernetes.io/config.mirror'] = name;
  pod.spec.nodeName = name;
  writeFileSync(
    machine.path('/etc/objects.json'),
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [node, pod] }),
  );
  // admin.conf gets its permissions only in a later phase.
  await machine.shell(`test ! -e /etc/kubernetes/super-admin.conf || KUBECONFIG=/etc/kubernetes/super-admin.conf
    kubectl create -f /etc/objects.json`);
}
