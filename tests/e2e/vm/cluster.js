// @ts-check
/**
 * A Kubernetes cluster of one node. The kubelet and kube-proxy run in a virtual machine. The control plane runs beside the
 * test, because it is too slow under emulation. dnsmasq stands in for CoreDNS.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ControlPlane, ip } from '../../harness/kubernetes/control-plane.js';
import { outputOf, startProcess } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';
import { guestAddress, hostAddress } from '../../harness/vm/image.js';
import { bootNode, podNetwork, startKubelet } from './node.js';

/** @import { Scope } from '../../harness/scope.js' */

/**
 * @param {Scope} scope
 * @param {Record<string, string>} files Further files for the machine.
 */
export async function startKubernetes(scope, files = {}) {
  const plane = await ControlPlane.start(scope, ['endpointslice', 'persistentvolume-binder', 'garbagecollector']);
  // Three members with TLS overload one emulated core.
  const vm = await bootNode(scope, ['kube-proxy'], { files, bridge: 'pods', cores: 2 });
  const { env } = plane;
  startProcess(scope, ['kube-scheduler', `--kubeconfig=${env.KUBECONFIG}`, '--leader-elect=false', '--secure-port=0']);
  serveNames(scope, plane);
  for (const network of [podNetwork, '10.96.0.0/24']) ip(`route add ${network} via ${guestAddress}`);
  await vm.write('/etc/kubeconfig', await outputOf(['kubectl', 'config', 'view', '--flatten'], { env }));
  await startKubelet(vm, '--kubeconfig /etc/kubeconfig');
  await vm.shell('systemd-run --unit kube-proxy kube-proxy --kubeconfig /etc/kubeconfig');
  // The controller that would remove the taint of a new node would also evict pods from a slow one.
  const removeTaints = () => plane.call('PATCH', '/api/v1/nodes/cp1', { spec: { taints: null } }).catch(() => false);
  await vm.waitFor('the node', removeTaints);

  const volumes = Array.from({ length: 16 }, (_, i) => `volume-${i}`);
  await vm.shell(`cd /srv; mkdir ${volumes.join(' ')}`);
  const anyNode = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] };
  for (const name of volumes)
    await plane.call('POST', '/api/v1/persistentvolumes', {
      metadata: { name },
      spec: {
        ...{ local: { path: `/srv/${name}` }, capacity: { storage: '10Gi' }, accessModes: ['ReadWriteOnce'] },
        nodeAffinity: { required: { nodeSelectorTerms: [anyNode] } },
      },
    });
  return { plane, vm };
}

/**
 * @param {Scope} scope
 * @param {ControlPlane} plane
 */
function serveNames(scope, plane) {
  const file = join(tempDir(scope), 'hosts');
  const alone = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--local=/#/'];
  const server = startProcess(scope, ['dnsmasq', ...alone, `--listen-address=${hostAddress}`, `--addn-hosts=${file}`]);
  let served = '';
  const update = async () => {
    let hosts = '';
    for (const { metadata, spec } of (await plane.call('GET', '/api/v1/services')).items)
      if (spec.clusterIP !== 'None')
        hosts += `${spec.clusterIP} ${metadata.name}.${metadata.namespace}.svc.cluster.local\n`;
    for (const { metadata, endpoints } of (await plane.call('GET', '/apis/discovery.k8s.io/v1/endpointslices')).items) {
      const domain = `${metadata.labels['kubernetes.io/service-name']}.${metadata.namespace}.svc.cluster.local`;
      for (const { hostname, addresses, conditions } of endpoints ?? [])
        if (hostname && conditions.ready) hosts += `${addresses[0]} ${hostname}.${domain}\n`;
    }
    if (hosts === served) return;
    served = hosts;
    writeFileSync(file, hosts);
    server.signal('SIGHUP');
  };
  const timer = setInterval(() => void update().catch(() => {}), 1000);
  defer(scope, () => clearInterval(timer));
}
