// @ts-check
/** Turns a pod's variables and volumes into values and files, as Kubernetes documents it. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { apiPort, nodeAddress } from '../../harness/kubernetes/control-plane.js';

/** @import { ControlPlane } from '../../harness/kubernetes/control-plane.js' */
/** @typedef {ReturnType<typeof JSON.parse>} Json */

/**
 * Replaces `$(NAME)`.
 *
 * @param {string} text
 * @param {Record<string, string>} env
 */
export const expanded = (text, env) => text.replace(/\$\((\w+)\)/g, (all, name) => env[name] ?? all);

export class PodSettings {
  #plane;
  #pod;
  #base;

  /**
   * @param {ControlPlane} plane
   * @param {Json} pod
   */
  constructor(plane, pod) {
    this.#plane = plane;
    this.#pod = pod;
    this.#base = `/api/v1/namespaces/${pod.metadata.namespace}`;
  }

  /**
   * Read again for each start of a container.
   *
   * @param {Json} container
   */
  async env({ env: listed = [], envFrom = [] }) {
    /** @type {Record<string, string>} */
    const env = { KUBERNETES_SERVICE_HOST: nodeAddress, KUBERNETES_SERVICE_PORT: String(apiPort) };
    for (const { secretRef } of envFrom) Object.assign(env, await this.#secret(secretRef.name));
    for (const { name, value = '', valueFrom } of listed) {
      const { configMapKeyRef: key, secretKeyRef: secret, fieldRef } = valueFrom ?? {};
      if (key !== undefined) env[name] = (await this.#configMap(key.name))[key.key];
      else if (secret !== undefined) env[name] = (await this.#secret(secret.name))[secret.key] ?? '';
      else env[name] = fieldRef === undefined ? expanded(value, env) : this.#field(fieldRef);
    }
    return env;
  }

  /**
   * Writes or updates the files of a volume that is no claim.
   *
   * @param {Json} volume
   * @param {string} dir
   */
  async write({ projected, secret }, dir) {
    mkdirSync(dir, { recursive: true });
    for (const source of projected?.sources ?? [{ secret: { ...secret, name: secret.secretName } }]) {
      for (const [name, content] of await this.#filesOf(source)) {
        writeFileSync(join(dir, '.new'), content);
        renameSync(join(dir, '.new'), join(dir, name));
      }
    }
  }

  /**
   * @param {Json} source
   * @returns {Promise<[string, string][]>}
   */
  async #filesOf({ secret, configMap, downwardAPI, serviceAccountToken }) {
    if (downwardAPI)
      return downwardAPI.items.map((/** @type {Json} */ item) => [item.path, this.#field(item.fieldRef)]);
    if (serviceAccountToken) {
      const path = `${this.#base}/serviceaccounts/${this.#pod.spec.serviceAccountName}/token`;
      return [[serviceAccountToken.path, (await this.#plane.call('POST', path, { spec: {} })).status.token]];
    }
    const data = await (secret ? this.#secret(secret.name) : this.#configMap(configMap.name));
    const { items } = secret ?? configMap;
    return items?.map((/** @type {Json} */ item) => [item.path, data[item.key]]) ?? Object.entries(data);
  }

  /** @param {{ fieldPath: string }} reference */
  #field({ fieldPath }) {
    const [, name = '', key] = /^metadata\.(\w+)(?:\['(.+)'\])?$/.exec(fieldPath) ?? [];
    return key === undefined ? this.#pod.metadata[name] : this.#pod.metadata[name]?.[key];
  }

  /** @param {string} name */
  async #configMap(name) {
    return (await this.#plane.call('GET', `${this.#base}/configmaps/${name}`)).data;
  }

  /** @param {string} name */
  async #secret(name) {
    const { data } = await this.#plane.call('GET', `${this.#base}/secrets/${name}`);
    return Object.fromEntries(
      Object.entries(data).map(([key, value]) => [key, Buffer.from(value, 'base64').toString()]),
    );
  }
}
