// @ts-check
/**
 * Stands in for the scheduler, the kubelet, DNS and kube-proxy of one namespace. It runs the pods that the controllers
 * create. Their names are in a hosts file that all share, and the client Service is a proxy to the pods that are ready.
 */
import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { nodeAddress } from '../../harness/kubernetes/control-plane.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { Pod } from './pod.js';

/** @import { Scope } from '../../harness/scope.js' */
/** @import { ControlPlane } from '../../harness/kubernetes/control-plane.js' */

export class Node {
  /** @type {Map<string, Pod>} All pods that there have been, by their uid. */
  pods = new Map();
  #plane;
  #namespace;
  #service;
  #dir;
  #hosts = '';
  /** @type {import('./pod-settings.js').Json[]} */
  #services = [];
  #isStopped = false;

  /**
   * @param {Scope} scope
   * @param {ControlPlane} plane
   * @param {{ namespace: string, service: string }} names
   */
  constructor(scope, plane, { namespace, service }) {
    this.#plane = plane;
    this.#namespace = namespace;
    this.#service = service;
    this.#dir = tempDir(scope);
    mkdirSync(join(this.#dir, 'etc'));
    const proxy = this.#startProxy();
    const running = this.#run();
    defer(scope, async () => {
      this.#isStopped = true;
      await running;
      for (const pod of this.pods.values()) await pod.kill();
      await once(proxy.close(), 'close');
    });
  }

  /** The pods of the StatefulSet that have not ended. */
  get members() {
    return [...this.pods.values()].filter(({ object, sandbox }) => object.spec.subdomain && sandbox);
  }

  /** @param {string} name */
  member(name) {
    const pod = this.members.find((each) => each.name === name);
    if (pod === undefined) throw new Error(`there is no pod ${name}`);
    return pod;
  }

  /** Waits until the StatefulSet has as many pods as it should, all current and ready. Throws if a pod has failed. */
  async settled(name = this.#service) {
    await waitFor('the StatefulSet', async () => {
      await sleep(200);
      const faults = [...this.pods.values()].flatMap((pod) => pod.faults);
      if (faults.length > 0) throw new Error(faults.join('\n'));
      const path = `/apis/apps/v1/namespaces/${this.#namespace}/statefulsets/${name}`;
      const { metadata, spec, status } = await this.#plane.call('GET', path);
      const pods = this.members.filter((pod) => pod.name.replace(/-\d+$/, '') === name);
      const ready = pods.filter((pod) => pod.isReady && !pod.isDeleted);
      const counts = [status.replicas, status.updatedReplicas, status.readyReplicas, pods.length, ready.length];
      return status.observedGeneration === metadata.generation && counts.every((count = 0) => count === spec.replicas);
    });
  }

  /** Returns what has gone wrong since the last call, for a test that expects it. */
  takeFaults() {
    return [...this.pods.values()].flatMap((pod) => pod.faults.splice(0)).join('\n');
  }

  async #run() {
    for (; !this.#isStopped; await sleep(200)) {
      const { items } = await this.#plane.call('GET', `/api/v1/namespaces/${this.#namespace}/pods`);
      for (const object of items) {
        const { uid, deletionTimestamp } = object.metadata;
        const pod = this.pods.get(uid) ?? this.#start(object);
        pod.isDeleted ||= deletionTimestamp !== undefined;
      }
      this.#services = (await this.#plane.call('GET', `/api/v1/namespaces/${this.#namespace}/services`)).items;
      this.#writeHosts();
    }
  }

  /** @param {import('./pod-settings.js').Json} object */
  #start(object) {
    const pod = new Pod(this.#plane, object, this.#dir);
    this.pods.set(object.metadata.uid, pod);
    pod.run().catch((error) => pod.faults.push(`${pod.name}: ${error.stack}`));
    return pod;
  }

  /** @param {string} name */
  #specOf(name) {
    return this.#services.find(({ metadata }) => metadata.name === name)?.spec;
  }

  /**
   * @param {string} service
   * @param {Pod} pod
   */
  #selects(service, { object }) {
    const selector = this.#specOf(service)?.selector;
    return selector && Object.entries(selector).every(([key, value]) => object.metadata.labels[key] === value);
  }

  #writeHosts() {
    const names = (/** @type {string} */ name) => `${name}.${this.#namespace}.svc.cluster.local ${name}`;
    const named = this.members.filter((pod) => this.#selects(pod.object.spec.subdomain, pod));
    const ofPods = named.map(
      ({ name, object, sandbox }) => `${sandbox?.address} ${names(`${name}.${object.spec.subdomain}`)}`,
    );
    const hosts = ['127.0.0.1 localhost', `${nodeAddress} ${names(this.#service)}`, ...ofPods, ''].join('\n');
    if (hosts === this.#hosts) return;
    this.#hosts = hosts;
    writeFileSync(join(this.#dir, 'hosts'), hosts);
    renameSync(join(this.#dir, 'hosts'), join(this.#dir, 'etc', 'hosts'));
  }

  #startProxy() {
    let connections = 0;
    return createServer((client) => {
      const ready = this.members.filter((pod) => pod.isReady && !pod.isDeleted && this.#selects(this.#service, pod));
      const pod = ready[connections++ % ready.length];
      const [host, port] = [pod?.sandbox?.address, pod?.portOf(this.#specOf(this.#service).ports[0].targetPort)];
      if (host === undefined || port === undefined) client.destroy();
      else pipeline(client, connect({ host, port }), client, () => client.destroy());
    }).listen(2379, nodeAddress);
  }
}
