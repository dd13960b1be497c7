// Proves: containerd runs the image with a memory limit, a read-only root and another user. A real kubelet runs kubeadm's
// static pod with its probes, through the manual's migration, certificate renewal and way back, without a restart.
// With a wiped disk, the pod does not start beside a peer.
import { doesNotMatch, equal, match, notEqual } from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { connect } from 'node:tls';
import { kubernetesVersion } from '../../harness/kubernetes/programs.js';
import { outputOf, startProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { filesFolder, guestAddress, hostAddress } from '../../harness/vm/image.js';
import { follow } from '../kubernetes/manual.js';
import { imageOf, unpackedArchive } from './inputs.js';
import { bootNode, imageName, startKubelet } from './node.js';
import { dataCheck, step, withClient } from './steps.js';

const scope = { after };
const files = { 'etcd.tar': imageOf(scope, 'etcd-3.5'), release: unpackedArchive(scope) };
const vm = await bootNode(scope, ['kubeadm', 'kubectl'], { files });
const node = { shell: (script) => vm.shell(`export ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_DIAL_TIMEOUT=1m\n${script}`) };

step('containerd runs the image with a memory limit, a read-only root and another user', async (t) => {
  const url = `http://${guestAddress}:2379`;
  const ctr = 'ctr -n k8s.io';
  // This version of ctr has no flag for the user.
  const spec = JSON.parse(
    await vm.shell(`${ctr} container create --net-host --read-only --seccomp --memory-limit ${256 << 20} \
        --mount type=bind,src=/srv/data,dst=/var/lib/quorate,options=rbind:rw ${imageName} member
      ${ctr} container info --spec member; ${ctr} container delete member`),
  );
  Object.assign(spec.process, { user: { uid: 65532, gid: 65532 }, capabilities: {} });
  spec.root.path = '/srv/root';
  // Unlike Docker and the kubelet, ctr does not show a container its cgroup.
  spec.linux.namespaces.push({ type: 'cgroup' });
  spec.mounts.push({ destination: '/sys/fs/cgroup', type: 'cgroup', source: 'cgroup', options: ['ro'] });
  await vm.write('/srv/spec.json', JSON.stringify(spec));
  await vm.shell(`install -d -o 65532 -g 65532 /srv/data /srv/root; ${ctr} images mount --rw ${imageName} /srv/root
    ${ctr} run --detach --null-io --config /srv/spec.json member`);
  const checkData = dataCheck(url);
  await checkData();
  await withClient(url, async (etcd) => {
    for (let i = 0; i < 270; i++) await etcd.put(`/large/${i}`, 'x'.repeat(1 << 20));
  });
  match(await vm.shell(`curl -s ${url}/metrics`), /^quorate_process_memory_limit_bytes 2\.?68435456/m);
  match(await vm.shell('cat /sys/fs/cgroup/k8s.io/member/memory.events'), /^oom_kill 0$/m);
  t.diagnostic(await vm.shell('grep -w anon /sys/fs/cgroup/k8s.io/member/memory.stat'));
  equal(await vm.shell('stat -c %u /srv/data/member'), '65532');
  const stop = `${ctr} task kill member; pidwait quorate || true; until ${ctr} task delete member; do sleep 1; done`;
  await vm.shell(`${stop}; ${ctr} task start --detach --null-io member`);
  await checkData();
  await vm.shell(`${stop}; ${ctr} container delete member; rm -r /srv/data`);
});

const etcdImage = 'registry.example.com/etcd:test';
const readyText = 'ready to serve client requests';
let tls;
let checkData;

/** Returns the container's ID, once the kubelet's probes pass. */
async function runs(image) {
  const isReady = async () => {
    const pods = await fetch(`http://${guestAddress}:10255/pods`).then(
      (response) => response.json(),
      () => ({}),
    );
    const pod = pods.items?.find(({ spec }) => spec.containers[0].image === image);
    return pod?.status.containerStatuses?.find(({ ready }) => ready);
  };
  const { containerID, lastState } = await vm.waitFor(`a ready pod of ${image}`, isReady, 2000);
  equal(lastState.terminated?.exitCode ?? 0, 0);
  await checkData();
  return containerID;
}

step("the kubelet runs kubeadm's etcd", async () => {
  await vm.write(
    '/etc/kubeadm.yaml',
    `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v${kubernetesVersion}
etcd: { local: { imageRepository: registry.example.com, imageTag: test } }`,
  );
  const phases = ['ca', 'server', 'peer', 'healthcheck-client'].map((name) => `certs etcd-${name}`);
  await vm.shell(`ln -s ${filesFolder}/release/quorate?tl /usr/local/bin
    ctr -n k8s.io images import --base-name registry.example.com/etcd etcd.tar
    ${[...phases, 'etcd local'].map((phase) => `kubeadm init phase ${phase} --config /etc/kubeadm.yaml`).join('\n')}`);
  await startKubelet(vm, '--read-only-port 10255');
  const read = (name) => vm.shell(`cat /etc/kubernetes/pki/etcd/${name}`).then(Buffer.from);
  tls = { ca: await read('ca.crt'), cert: await read('peer.crt'), key: await read('peer.key') };
  checkData = dataCheck(`https://${guestAddress}:2379`, { tls });
  await runs(etcdImage);
});

step('the pod switches to Quorate', async () => {
  await follow(node, 'Prepare each node', 1);
  await follow(node, 'Switch a node to Quorate');
  await runs(imageName);
});

step('it takes renewed certificates without a restart', async () => {
  const presentedAt = async (port) => {
    const socket = connect({ ...tls, host: guestAddress, port });
    await once(socket, 'secureConnect');
    const { serialNumber } = socket.getPeerCertificate();
    socket.destroy();
    return serialNumber;
  };
  const [container, client, peer] = [await runs(imageName), await presentedAt(2379), await presentedAt(2380)];
  await follow(node, 'Renew the certificates');
  notEqual(await presentedAt(2379), client);
  notEqual(await presentedAt(2380), peer);
  equal(await runs(imageName), container);
});

step('it goes back to etcd', async () => {
  await follow(node, 'Go back to etcd');
  await runs(etcdImage);
});

/** Adds a learner that runs outside the machine. Under emulation, a second member would time out while it joins. */
async function addPeer(t) {
  const cwd = tempDir(t);
  for (const name of ['ca.crt', 'ca.key'])
    writeFileSync(join(cwd, name), `${await vm.shell(`cat /etc/kubernetes/pki/etcd/${name}`)}\n`);
  const issue = `req -x509 -newkey rsa:2048 -noenc -keyout peer.key -out peer.crt -subj /CN=peer -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:false -addext subjectAltName=IP:${hostAddress}`;
  await outputOf(['openssl', ...issue.split(' ')], { cwd });
  const [url, peerUrl] = [`http://${hostAddress}:2379`, `https://${hostAddress}:2380`];
  const add = (etcd) => etcd.cluster.add([peerUrl], { isLearner: true });
  await withClient(`https://${guestAddress}:2379`, add, { tls });
  const flags = [
    ...[
      '--name=peer',
      '--initial-cluster-state=existing',
      `--initial-cluster=peer=${peerUrl},cp1=https://${guestAddress}:2380`,
    ],
    ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
    ...[`--listen-peer-urls=${peerUrl}`, `--initial-advertise-peer-urls=${peerUrl}`],
    ...['--peer-cert-file=peer.crt', '--peer-key-file=peer.key', '--peer-trusted-ca-file=ca.crt'],
  ];
  let peer;
  await vm.waitFor('the peer', () => {
    // It exits if the emulated member responds too slowly.
    if (!peer?.isRunning) peer = startProcess(t, commandOf('quorate', ...flags), { cwd });
    return peer.stderr.includes(readyText);
  });
}

step('a node that has lost its disk serves no empty cluster beside its peer', async (t) => {
  await follow(node, 'Switch a node to Quorate');
  const container = (await runs(imageName)).replace('containerd://', '');
  await addPeer(t);
  const logs = '/var/log/pods/kube-system_etcd-*/etcd/*.log';
  await vm.shell(`ctr -n k8s.io task kill --signal STOP ${container}
    mv /var/lib/etcd/member /var/lib/etcd-lost; rm ${logs}
    ctr -n k8s.io task kill --signal KILL ${container}`);
  const log = () => vm.shell(`cat ${logs} || true`);
  await vm.waitFor('the refusal', async () => (await log()).includes('still expects a member at its peer URL'), 2000);
  doesNotMatch(await log(), new RegExp(readyText));
});
