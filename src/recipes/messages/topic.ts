/**
 * Topics: messages for everybody who subscribes, in one order, kept for a while.
 *
 *     orders/messages/LEASE/TIME   {"id":7}   a key for each message; their order is that of the revisions
 *     orders/readers/mailer        1042       how far a named subscriber has read
 *
 * Nobody has to clean up, because messages end with their leases.
 */
import { anyOf } from '../../base/any-of.js';
import {
  AbortableIterator,
  abortable,
  type Collection,
  type Limits,
  type Namespace,
  retry,
  signalOf,
  type Watch,
} from '../../client/index.js';
import { checkedName } from '../names.js';
import { limitOf } from '../time-limit.js';
import { Bookmark } from './bookmark.js';
import { Cursor } from './cursor.js';
import { newMessageKey } from './message-key.js';
import { type Message, messagesOf, type Reading, watchFor } from './messages.js';
import { RotatingLease } from './rotating-lease.js';

export interface TopicOptions {
  /** How long messages are kept for subscribers that are not there, or far behind. Default: an hour. */
  readonly retentionSeconds?: number | undefined;
  /** @deprecated Use `retentionSeconds`. */
  readonly keepSeconds?: number | undefined;
}

export interface SubscribeOptions {
  /**
   * A name under which the cluster remembers what was read. The next subscription with this name goes on from there. A
   * message counts as read when you ask for the next one, which costs a write.
   */
  readonly name?: string | undefined;
  /** @deprecated Use `name`. */
  readonly as?: string | undefined;
  /**
   * Begins after the message with this `position`. 0 means with the oldest message. Default: only new messages. If the
   * cluster remembers what `name` has read, it goes on from there instead.
   */
  readonly after?: number | undefined;
  /** Aborting it ends the subscription, with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Limits the wait until the subscription has begun. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

const defaultRetentionSeconds = 3600;

export class Topic<Value> {
  readonly #keys: Namespace;
  readonly #messages: Collection<Value, Value>;
  readonly #lease: RotatingLease;

  constructor(etcd: Namespace, name: string, { keepSeconds, retentionSeconds = keepSeconds }: TopicOptions) {
    this.#keys = etcd.namespace(`${name}/`);
    this.#messages = this.#keys.collection<Value>('messages/');
    this.#lease = new RotatingLease(etcd.leases, retentionSeconds ?? defaultRetentionSeconds);
  }

  /**
   * Sends a message to all subscribers, exactly once, and resolves to its position. While the cluster is not available,
   * this tries again until `signal` is aborted, or `timeoutMs` is over.
   */
  publish(value: Value, limits: Limits = {}): Promise<number> {
    const signal = limitOf(this.#keys, limits);
    return this.#lease.use((lease) => {
      const key = newMessageKey(lease);
      return retry(() => this.#put(key, value, { lease, signal }), signal);
    }, signal);
  }

  async #put(key: string, value: Value, options: { lease: bigint; signal: AbortSignal | undefined }): Promise<number> {
    const ref = this.#messages.at(key);
    // If the key exists, an earlier attempt has succeeded, but its answer was lost.
    const txn = this.#keys.txn().if(ref.version.equals(0)).then(ref.put(value, options)).else(ref.get());
    const done = await txn.commit({ signal: options.signal });
    return done.succeeded ? done.revision : (done.results[0]?.createRevision ?? done.revision);
  }

  /**
   * Resolves when no new message can be missed any more. The messages then come in order, each once.
   *
   *     for await (const { value } of await orders.subscribe({ name: 'mailer' })) ...
   */
  async subscribe(options: SubscribeOptions = {}): Promise<AsyncGenerator<Message<Value>, void, undefined>> {
    const { name = options.as } = options;
    const left = new AbortController();
    const signal = anyOf(left.signal, options.signal);
    const beginning = signalOf({ signal, timeoutMs: options.timeoutMs }) ?? signal;
    const key = name === undefined ? undefined : `readers/${checkedName(name, 'the name of a subscriber')}`;
    const bookmark = key === undefined ? undefined : new Bookmark(this.#keys, key);
    signal.throwIfAborted();
    const cursor = new Cursor(this.#keys, signal);
    const reading = { keys: this.#keys, messages: this.#messages, cursor, bookmark, signal };
    try {
      const watch = await retry(() => this.#begin(reading, options.after, beginning), beginning);
      return new AbortableIterator(left, messagesOf(reading, watch));
    } catch (cause) {
      left.abort();
      throw cause;
    }
  }

  /** Sets the cursor, and returns a watch that has begun. */
  async #begin(reading: Reading<Value>, after: number | undefined, signal: AbortSignal): Promise<Watch<Value>> {
    const { keys, cursor, bookmark } = reading;
    const known = (await bookmark?.read(signal)) ?? after;
    // A position that the cluster has not reached is from before a restore, and would hide new messages.
    const { revision } = await keys.list('messages/', { keysOnly: true, signal });
    const watch = watchFor(reading);
    try {
      const newest = (await abortable(watch.ready, signal)) - 1;
      cursor.position = known === undefined ? newest : Math.min(known, revision);
      // If this process dies before its first message, the next one still begins here.
      await bookmark?.save(cursor.position, signal);
      return watch;
    } catch (cause) {
      watch.close();
      throw cause;
    }
  }
}

/**
 * Names a topic. All who subscribe get all messages.
 *
 *     const orders = topic<Order>(etcd, 'orders');
 *     await orders.publish({ id: 7 });
 *     for await (const { value } of await orders.subscribe()) ...
 */
export function topic<Value>(etcd: Namespace, name: string, options: TopicOptions = {}): Topic<Value> {
  return new Topic(etcd, checkedName(name, 'the name of a topic'), options);
}
