// @ts-check
/**
 * etcd's key space as a plain map: simple enough to be obviously correct, so that every response can be compared with
 * it. Ranges are neither sorted nor filtered by revision, because no load asks for that.
 */
import { isInRange, plain } from './messages.js';

/** @import { Compare, DeleteRange, Event, KeyRange, KeyValue, Put, Range, Request, Response, Txn } from './messages.js' */

/** Indexed by the enums of `Compare`. */
const targets = /** @type {const} */ (['version', 'createRevision', 'modRevision', 'value', 'lease']);
/** @type {((a: string | bigint, b: string | bigint) => boolean)[]} */
const results = [(a, b) => a === b, (a, b) => a > b, (a, b) => a < b, (a, b) => a !== b];

export class Model {
  revision = 1;
  /** @type {Map<string, KeyValue>} */
  #keys = new Map();
  /** @type {Event[]} The changes of the request that is being tried. */
  #events = [];

  /**
   * Returns the response and the events that a request would cause now. Changes nothing.
   *
   * @param {Request} request
   * @returns {{ response: Response, events: Event[] }}
   */
  predict(request) {
    const [response] = Object.values(this.#run(this.#decide(request)));
    const header = this.#header();
    const events = this.#events.splice(0);
    for (const { kv, prevKv } of events.toReversed()) this.#set(kv.key, prevKv);
    return { response: plain({ ...response, header }), events };
  }

  /**
   * Moves on to the next revision. Returns its events with their true previous values.
   *
   * @param {readonly Event[]} events
   */
  advance(events) {
    for (const event of events) this.#change(event);
    this.revision++;
    return this.#events.splice(0);
  }

  /**
   * Returns the keys of a range in order, by default all.
   *
   * @param {KeyRange} [range]
   */
  scan(range = { rangeEnd: '\0' }) {
    const keys = range.rangeEnd === undefined ? [range.key ?? ''] : [...this.#keys.keys()];
    const found = keys.filter((key) => isInRange(key, range)).sort();
    return found.flatMap((key) => this.#keys.get(key) ?? []);
  }

  /**
   * All comparisons, also nested ones, see the state before the first write. So the branches are chosen first: the
   * result holds only the one that is taken.
   *
   * @param {Request} request
   * @returns {Request}
   */
  #decide(request) {
    if (request.requestTxn === undefined) return request;
    const { compare = [], success = [], failure = [] } = request.requestTxn;
    const [branch, requests] = compare.every((each) => this.#holds(each)) ? ['success', success] : ['failure', failure];
    return { requestTxn: { [branch]: requests.map((each) => this.#decide(each)) } };
  }

  /** @param {Compare} compare */
  #holds(compare) {
    const field = targets[compare.target ?? 0] ?? 'version';
    const operandOf = (/** @type {Partial<KeyValue>} */ of) =>
      field === 'value' ? (of.value ?? '') : BigInt(of[field] ?? 0);
    const holds = (/** @type {Partial<KeyValue>} */ kv) =>
      results[compare.result ?? 0]?.(operandOf(kv), operandOf(compare));
    const found = this.scan(compare);
    return found.length === 0 ? field !== 'value' && holds({}) : found.every(holds);
  }

  /**
   * @param {Request} request
   * @returns {Record<string, object>}
   */
  #run({ requestRange, requestPut, requestDeleteRange, requestTxn = {} }) {
    if (requestRange) return { responseRange: { ...this.#range(requestRange), header: this.#header() } };
    if (requestPut) return { responsePut: { ...this.#put(requestPut), header: this.#header() } };
    if (!requestDeleteRange) return { responseTxn: { ...this.#txn(requestTxn), header: {} } };
    return { responseDeleteRange: { ...this.#delete(requestDeleteRange), header: this.#header() } };
  }

  /** @param {Range} request */
  #range(request) {
    const found = this.scan(request);
    if (request.countOnly) return { count: found.length };
    const kvs = found.slice(0, request.limit).map((kv) => (request.keysOnly ? { ...kv, value: '', lease: '' } : kv));
    return { count: found.length, kvs, more: kvs.length < found.length };
  }

  /** @param {Put} request */
  #put({ key, value, lease, prevKv, ignoreValue, ignoreLease }) {
    const old = this.#keys.get(key);
    const modRevision = this.revision + 1;
    const kv = plain({
      key,
      value: ignoreValue ? old?.value : value,
      lease: ignoreLease ? old?.lease : lease,
      createRevision: old?.createRevision ?? modRevision,
      modRevision,
      version: (old?.version ?? 0) + 1,
    });
    this.#change({ kv });
    return { prevKv: prevKv && old };
  }

  /** @param {DeleteRange} request */
  #delete(request) {
    const found = this.scan(request);
    for (const { key } of found) this.#change({ type: 1, kv: { key, modRevision: this.revision + 1 } });
    return { deleted: found.length, prevKvs: request.prevKv && found };
  }

  /** @param {Txn} decided */
  #txn({ success, failure }) {
    return { succeeded: success !== undefined, responses: (success ?? failure)?.map((each) => this.#run(each)) };
  }

  #header() {
    return { revision: this.#events.length > 0 ? this.revision + 1 : this.revision };
  }

  /** @param {Event} event */
  #change(event) {
    const { type, kv } = event;
    this.#events.push({ ...event, prevKv: this.#keys.get(kv.key) });
    this.#set(kv.key, type === 1 ? undefined : kv);
  }

  /**
   * @param {string} key
   * @param {KeyValue | undefined} kv
   */
  #set(key, kv) {
    if (kv === undefined) this.#keys.delete(key);
    else this.#keys.set(key, kv);
  }
}
