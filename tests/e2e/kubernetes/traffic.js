// @ts-check
/** Creates, changes and deletes objects through each API server, and watches them through each. */
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { defer } from '../../harness/scope.js';

/** @import { ApiServer } from './api-server.js' */
/** @import { Scope } from '../../harness/scope.js' */

/** @typedef {{ type: string, name: string, version: string }} Change */

export class Traffic {
  /** @type {Change[]} The version of a deletion is not known. */
  acknowledged = [];
  /** @type {string[]} */
  failedWrites = [];
  /** @type {{ events: Change[], errors: string[] }[]} */
  watchers;
  #isWriting = true;
  #writers;
  #end = new AbortController();

  /**
   * @param {Scope} scope
   * @param {ApiServer[]} servers
   * @param {string} version Where the watches begin.
   */
  constructor(scope, servers, version) {
    this.#writers = servers.map((server, number) => this.#write(server, number));
    this.watchers = servers.map((server) => {
      const watcher = { events: [], errors: [] };
      void this.#watch(server, version, watcher);
      return watcher;
    });
    defer(scope, () => this.stopWatching());
    defer(scope, () => (this.#isWriting = false));
  }

  async stopWriting() {
    this.#isWriting = false;
    await Promise.all(this.#writers);
  }

  stopWatching() {
    this.#end.abort();
  }

  /**
   * @param {ApiServer} server
   * @param {number} number
   */
  async #write(server, number) {
    for (let i = 0; this.#isWriting; i++, await sleep(100)) {
      const name = `object-${number}-${i}`;
      try {
        const added = await server.write('POST', name, 'a'.repeat(2000));
        this.acknowledged.push({ type: 'ADDED', name, version: added.metadata.resourceVersion });
        const modified = await server.write('PUT', name, 'b'.repeat(2000));
        this.acknowledged.push({ type: 'MODIFIED', name, version: modified.metadata.resourceVersion });
        if (i % 2 === 0) continue;
        await server.call('DELETE', `/${name}`);
        this.acknowledged.push({ type: 'DELETED', name, version: '' });
      } catch (error) {
        this.failedWrites.push(String(error));
      }
    }
  }

  /**
   * Resumes a watch that ends, as every client does. It never lists again, because that would hide a missed event.
   *
   * @param {ApiServer} server
   * @param {string} version
   * @param {{ events: Change[], errors: string[] }} watcher
   */
  async #watch(server, version, { events, errors }) {
    for (const { signal } = this.#end; !signal.aborted; await sleep(200)) {
      try {
        const from = events.at(-1)?.version ?? version;
        const input = await server.open('GET', `?watch=true&resourceVersion=${from}`, { signal });
        for await (const line of createInterface({ input })) {
          const { type, object } = JSON.parse(line);
          if (type === undefined || type === 'ERROR') errors.push(line);
          else events.push({ type, name: object.metadata.name, version: object.metadata.resourceVersion });
        }
      } catch (error) {
        if (!signal.aborted) errors.push(String(error));
      }
    }
  }
}
