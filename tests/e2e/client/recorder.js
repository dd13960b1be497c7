// @ts-check
/** Records calls of our client in a history, and checks them. Others may write meanwhile, outside of the prefix. */
import { EtcdError } from '../../../dist/client/index.js';
import { Checker } from '../../harness/history/checker.js';
import { History } from '../../harness/history/history.js';
import { plain } from '../../harness/history/messages.js';

/** @import { Etcd, Pair } from '../../../dist/client/index.js' */
/** @import { Event } from '../../harness/history/messages.js' */

export class Recorder {
  history = new History();
  #lastValue = 0;
  #prefix;

  /** @param {string} prefix */
  constructor(prefix) {
    this.#prefix = prefix;
  }

  /**
   * Puts a new value. An error that does not say `outcomeUnknown` promises that the put was not applied.
   *
   * @param {Etcd} etcd
   * @param {string} name The key, without the prefix.
   * @param {{ timeoutMs?: number }} [options]
   * @returns {Promise<number>} The revision.
   */
  async put(etcd, name, options) {
    const [key, value] = [this.#prefix + name, `${++this.#lastValue}`];
    const call = this.history.begin({ requestPut: { key, value } }, 'our client');
    try {
      const { revision } = await etcd.put(key, value, options);
      this.history.answered(call, { header: { revision } });
      return revision;
    } catch (cause) {
      const isUnknown = cause instanceof EtcdError && cause.is('outcomeUnknown');
      this.history.failed(call, String(cause), { isRefused: !isUnknown });
      throw cause;
    }
  }

  /**
   * @param {Etcd} etcd
   * @param {string} name
   */
  async get(etcd, name) {
    const key = this.#prefix + name;
    const call = this.history.begin({ requestRange: { key } }, 'our client');
    const { revision, count, pairs } = await etcd.list(key);
    this.history.answered(call, plain({ header: { revision }, count, kvs: pairs.map(keyValueOf) }));
  }

  /**
   * Takes a new watch as the truth, and checks all calls against it. They must have ended.
   *
   * @param {Etcd} etcd
   */
  async check(etcd) {
    /** @type {number | undefined} */
    let final;
    while (final === undefined) {
      final = await this.put(etcd, 'last').catch((/** @type {EtcdError} */ cause) => {
        if (!cause.is?.('outcomeUnknown')) throw cause;
        return undefined;
      });
    }
    const events = [];
    for await (const change of etcd.watch({ prefix: this.#prefix }, { revision: 1 })) {
      events.push(eventOf(change));
      if (change.revision >= final) break;
    }
    const checker = new Checker(this.history, events, { final, isShared: true });
    const { pairs } = await etcd.list({ prefix: this.#prefix }, { revision: final });
    checker.state('the cluster', pairs.map(keyValueOf));
    return checker;
  }
}

/**
 * @param {{ key: string, revision: number, pair?: Pair | undefined }} change
 * @returns {Event}
 */
export const eventOf = ({ key, revision, pair }) =>
  pair === undefined
    ? { type: 1, kv: { key, modRevision: revision } }
    : { kv: { ...keyValueOf(pair), key, modRevision: revision } };

/** @param {Pair} pair */
const keyValueOf = ({ key, valueBytes: value, lease, createRevision, modRevision, version }) =>
  plain({ key, value, lease, createRevision, modRevision, version });
