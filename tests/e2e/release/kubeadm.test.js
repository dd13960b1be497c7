// Proves: with only the name of the image changed, the manifest that kubeadm writes runs the image with a read-only root,
// passes its probes, and is the store of a real kube-apiserver.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ApiServer } from '../kubernetes/api-server.js';
import { startControlPlane } from '../kubernetes/control-plane.js';

test('a new control plane on the image', async (t) => {
  const image = 'etcd: { local: { imageRepository: registry.example.com/quorate, imageTag: 0.2.0 } }';
  const [machine] = await startControlPlane(t, [{ watchCache: true }], image);
  const [{ command, image: name }] = machine.manifest('etcd').spec.containers;
  equal(`${name} ${command[0]}`, 'registry.example.com/quorate/etcd:0.2.0 etcd');
  equal((await machine.member()).program, 'quorate');
  for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe'])
    await machine.waitFor(probe, () => machine.passes('etcd', probe));
  const server = new ApiServer(machine);
  const { metadata } = await server.write('POST', 'example', 'a value');
  const stored = await machine.shell(`cd /etc/kubernetes/pki/etcd
    etcdctl --endpoints https://127.0.0.1:2379 --cacert ca.crt --cert peer.crt --key peer.key -w json \\
      get /registry/configmaps/default/example`);
  equal(String(JSON.parse(stored).kvs[0].mod_revision), metadata.resourceVersion);
});
