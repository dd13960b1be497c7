// @ts-check
/** Makes a virtual machine a Kubernetes node, with containerd, runc and a kubelet on cgroup v2. */
import { join } from 'node:path';
import { version } from '../../../tools/release/targets.js';
import { kubernetesPrograms } from '../../harness/kubernetes/programs.js';
import { artifact } from '../../harness/release-artifacts.js';
import { filesFolder, guestAddress, hostAddress } from '../../harness/vm/image.js';
import { VirtualMachine } from '../../harness/vm/machine.js';
import { imageOf } from './inputs.js';

/** @import { Scope } from '../../harness/scope.js' */
/** @import { MachineOptions } from '../../harness/vm/machine.js' */

/** As in the manual. */
export const imageName = `registry.example.com/quorate:${version}`;
export const pauseImage = 'registry.example.com/pause:test';
export const podNetwork = '10.244.0.0/24';

const containerdConfig = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${pauseImage}"
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d" }`;
const network = {
  cniVersion: '1.0.0',
  name: 'pods',
  plugins: [{ type: 'ptp', ipam: { type: 'host-local', subnet: podNetwork, routes: [{ dst: '0.0.0.0/0' }] } }],
};
const kubeletConfig = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
  authorization: { mode: 'AlwaysAllow' },
  staticPodPath: '/etc/kubernetes/manifests',
  clusterDNS: [hostAddress],
  clusterDomain: 'cluster.local',
  // It walks directories again and again, which is slow under emulation.
  localStorageCapacityIsolation: false,
  runtimeRequestTimeout: '10m',
};

/**
 * Boots a machine, and imports the release's image into its containerd.
 *
 * @param {Scope} scope
 * @param {string[]} programs Those of Kubernetes that it needs besides the kubelet.
 * @param {MachineOptions} options
 */
export async function bootNode(scope, programs, options) {
  const files = {
    ...Object.fromEntries(['kubelet', ...programs].map((name) => [name, join(kubernetesPrograms(), name)])),
    'quorate.tar': artifact('oci.tar'),
    'pause.tar': imageOf(scope, 'pause'),
    ...options.files,
  };
  const vm = await new VirtualMachine(scope, { ...options, files }).boot();
  await vm.write('/etc/containerd/config.toml', containerdConfig);
  await vm.write('/etc/cni/net.d/pods.conflist', JSON.stringify(network));
  await vm.shell(`ln -s ${filesFolder}/kube* /usr/local/bin
    systemctl start containerd
    ctr -n k8s.io images import quorate.tar
    ctr -n k8s.io images tag docker.io/library/quorate:${version} ${imageName}
    ctr -n k8s.io images import --base-name registry.example.com/pause pause.tar`);
  return vm;
}

/**
 * @param {VirtualMachine} vm
 * @param {string} [flags]
 */
export async function startKubelet(vm, flags = '') {
  await vm.write('/etc/kubelet.json', JSON.stringify(kubeletConfig));
  await vm.shell(`mkdir -p /etc/kubernetes/manifests
    systemd-run --unit kubelet kubelet --config /etc/kubelet.json --node-ip ${guestAddress} \
      --housekeeping-interval 5m ${flags}`);
}
