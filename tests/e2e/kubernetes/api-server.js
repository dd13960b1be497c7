// @ts-check
/** A client for the ConfigMaps of one API server. */
import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { json } from 'node:stream/consumers';
import { parse } from 'yaml';

/** @import { IncomingMessage } from 'node:http' */
/** @import { Machine } from './machine.js' */

/** @typedef {{ metadata: { name: string, resourceVersion: string }, items: Resource[] }} Resource An object or a list. */

export class ApiServer {
  #url;
  #agent;

  /** @param {Machine} machine */
  constructor(machine) {
    const { clusters, users } = parse(readFileSync(machine.path('/etc/kubernetes/admin.conf'), 'utf8'));
    this.#url = `https://${machine.address}:6443/api/v1/namespaces/default/configmaps`;
    this.#agent = new Agent({
      keepAlive: true,
      ca: Buffer.from(clusters[0].cluster['certificate-authority-data'], 'base64'),
      cert: Buffer.from(users[0].user['client-certificate-data'], 'base64'),
      key: Buffer.from(users[0].user['client-key-data'], 'base64'),
    });
  }

  /**
   * @param {string} method
   * @param {string} path
   * @param {{ body?: object | undefined, signal?: AbortSignal }} options
   * @returns {Promise<IncomingMessage>}
   */
  open(method, path, { body, signal }) {
    return new Promise((resolve, reject) => {
      const options = { method, agent: this.#agent, signal, headers: { 'content-type': 'application/json' } };
      request(this.#url + path, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  }

  /**
   * Throws unless the request succeeds.
   *
   * @param {string} method
   * @param {string} [path]
   * @param {object} [body]
   */
  async call(method, path = '', body = undefined) {
    const response = await this.open(method, path, { body });
    const answer = await json(response);
    if ((response.statusCode ?? 500) >= 300) throw new Error(`${method} ${path}: ${JSON.stringify(answer)}`);
    return /** @type {Resource} */ (answer);
  }

  /**
   * @param {'POST' | 'PUT'} method
   * @param {string} name
   * @param {string} value
   */
  write(method, name, value) {
    return this.call(method, method === 'PUT' ? `/${name}` : '', { metadata: { name }, data: { value } });
  }
}
