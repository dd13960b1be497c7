// Measures the resident memory of etcd 3.5 and of Quorate under one API server, for docs/how-to/kubernetes.md.
// Proves: the memory request of that page covers the peak.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ApiServer } from './api-server.js';
import { startControlPlane } from './control-plane.js';
import { follow } from './manual.js';

const objects = 5000;
const objectBytes = 20_000;
const writers = 16;

test(`${objects} objects of ${objectBytes} bytes`, async (t) => {
  const [machine] = await startControlPlane(t, [{ watchCache: true }]);
  const server = new ApiServer(machine);
  await follow(machine, 'Prepare each node', 1);

  async function report(when) {
    const { program, mib, peakMib } = await machine.member();
    t.diagnostic(`${program}, ${when}: ${mib} MiB, peak ${peakMib} MiB`);
    if (program !== 'quorate') return;
    const { memory } = machine.manifest('etcd').spec.containers[0].resources.requests;
    ok(peakMib <= Number(/^(\d+)Mi$/.exec(memory)?.[1]), `the request is ${memory}`);
  }

  async function writeAll(method, letter) {
    let next = 0;
    const write = async () => {
      while (next < objects) await server.write(method, `object-${next++}`, letter.repeat(objectBytes));
    };
    await Promise.all(Array.from({ length: writers }, write));
  }

  /** A new API server reads every object. */
  async function restartApiServer() {
    await machine.shell(`cd /etc/kubernetes; mv manifests/kube-apiserver.yaml .
      while pgrep -x kube-apiserver; do sleep 1; done; mv kube-apiserver.yaml manifests/`);
    await machine.untilReady('kube-apiserver');
    equal((await server.call('GET')).items.length, objects);
  }

  await report('new cluster');
  await follow(machine, 'Switch a node to Quorate');
  await machine.untilReady('kube-apiserver');
  await report('new cluster');
  await follow(machine, 'Go back to etcd');
  await machine.untilReady('kube-apiserver');

  await writeAll('POST', 'a');
  await restartApiServer();
  await report('all objects written and read');
  await follow(machine, 'Switch a node to Quorate');
  await report('converted');
  await machine.untilReady('kube-apiserver');
  await writeAll('PUT', 'b');
  await restartApiServer();
  await report('all objects written and read');
});
