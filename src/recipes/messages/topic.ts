/**
 * Topics deliver messages to all subscribers in the same order, and retain them for a while.
 *
 *     orders/messages/LEASE/TIME   {"id":7}   a key for each message; their order is that of the revisions
 *     orders/readers/mailer        1042       how far a named subscriber has read
 *
 * Messages expire with their leases, so no cleanup is needed.
 */

import { anySignal } from '../../base/timers/any-signal.js';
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
import { markTimeoutAmbiguous } from '../error-context.js';
import type { SchemaOption } from '../json.js';
import { checkPublishOptions, checkSubscribeOptions, checkTopicOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { timeoutSignalOf } from '../time-limit.js';
import { Bookmark } from './bookmark.js';
import { Cursor } from './cursor.js';
import { newMessageKey } from './message-key.js';
import { type Message, messagesOf, type Subscription, watchMessages } from './messages.js';
import { RotatingLease } from './rotating-lease.js';

/** Options for `topic`. */
export interface TopicOptions {
  /** How long messages are retained for subscribers that are offline or far behind. Default: one hour. */
  readonly retentionSeconds?: number | undefined;
}

/** Options for `Topic.subscribe`. */
export interface SubscribeOptions {
  /**
   * Makes the subscription durable: your position in the topic is stored in the cluster under this name, and the next
   * subscription with the same name resumes from that position. A message is marked as read when you request the next
   * one, so if your process crashes, the message that it was handling may be delivered again. Storing the position
   * costs one write per message.
   */
  readonly name?: string | undefined;
  /**
   * Starts after the message with this `position`. 0 starts at the oldest message. Default: new messages only. This
   * option is ignored if you also pass `name` and the cluster has already stored a position under that name.
   */
  readonly after?: number | undefined;
  /** When this signal aborts, the subscription ends, and the loop over its messages throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout for establishing the subscription. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
}

const defaultRetentionSeconds = 3600;

/** A publish-subscribe channel, as returned by `topic`. */
export class Topic<Value, Read = Value> {
  readonly #keys: Namespace;
  readonly #messages: Collection<Value, Read>;
  readonly #lease: RotatingLease;

  constructor(etcd: Namespace, name: string, { retentionSeconds, schema }: TopicOptions & SchemaOption<Value, Read>) {
    this.#keys = etcd.namespace(`${name}/`);
    this.#messages = this.#keys.collection('messages/', schema);
    this.#lease = new RotatingLease(etcd.leases, retentionSeconds ?? defaultRetentionSeconds);
  }

  /**
   * Publishes a message, and resolves to its position. While the cluster is unavailable, it retries until
   * `signal` aborts or `timeoutMs` elapses. If a response is lost and the outage then outlasts the retention, subscribers
   * can get the message twice.
   */
  async publish(value: Value, limits: Limits = {}): Promise<number> {
    checkPublishOptions(limits);
    const signal = timeoutSignalOf(this.#keys, limits);
    return this.#lease.use((lease) => {
      const key = newMessageKey(lease);
      return markTimeoutAmbiguous(retry(() => this.#put(key, value, { lease, signal }), signal));
    }, signal);
  }

  async #put(key: string, value: Value, options: { lease: bigint; signal: AbortSignal | undefined }): Promise<number> {
    const ref = this.#messages.at(key);
    // If the key exists, an earlier attempt has succeeded, but its response was lost.
    const txn = this.#keys.txn().if(ref.version.equals(0)).then(ref.put(value, options)).else(ref.get());
    const done = await txn.commit({ signal: options.signal });
    return done.succeeded ? done.revision : (done.results[0]?.createRevision ?? done.revision);
  }

  /**
   * Resolves once the subscription is established, so that no later message is missed. Messages arrive in order, and
   * each arrives once in a subscription, unless it expires before you read it.
   *
   *     for await (const { value } of await orders.subscribe({ name: 'mailer' })) ...
   */
  async subscribe(options: SubscribeOptions = {}): Promise<AsyncGenerator<Message<Read>, void, undefined>> {
    checkSubscribeOptions(options);
    const { name } = options;
    const controller = new AbortController();
    const signal = anySignal(controller.signal, options.signal);
    const startSignal = signalOf({ signal, timeoutMs: options.timeoutMs }) ?? signal;
    const key = name === undefined ? undefined : `readers/${checkedName(name, 'the name of a subscriber')}`;
    const bookmark = key === undefined ? undefined : new Bookmark(this.#keys, key);
    signal.throwIfAborted();
    const cursor = new Cursor(this.#keys, signal);
    const sub = { keys: this.#keys, messages: this.#messages, cursor, bookmark, signal };
    try {
      const watch = await retry(() => this.#start(sub, options.after, startSignal), startSignal);
      return new AbortableIterator(controller, messagesOf(sub, watch));
    } catch (cause) {
      controller.abort();
      throw cause;
    }
  }

  /** Positions the cursor, and returns a running watch. */
  async #start(sub: Subscription<Read>, after: number | undefined, signal: AbortSignal): Promise<Watch<Read>> {
    const { keys, cursor, bookmark } = sub;
    const position = (await bookmark?.read(signal)) ?? after;
    // Cap the position at the current revision. A higher one predates a restore, and would skip new messages.
    const { revision } = await keys.list('messages/', { keysOnly: true, signal });
    const watch = watchMessages(sub);
    try {
      const newest = (await abortable(watch.ready, signal)) - 1;
      cursor.position = position === undefined ? newest : Math.min(position, revision);
      // Save the start position, so that the subscription resumes here if this process dies before its first message.
      await bookmark?.save(cursor.position, signal);
      return watch;
    } catch (cause) {
      watch.close();
      throw cause;
    }
  }
}

/**
 * Returns the topic with this name. Every subscriber receives every message. A `schema` validates each message when it is
 * published, and when its `value` is read.
 *
 *     const orders = topic<Order>(etcd, 'orders');
 *     await orders.publish({ id: 7 });
 *     for await (const { value } of await orders.subscribe()) ...
 */
export function topic<Value, Read = Value>(
  etcd: Namespace,
  name: string,
  options: TopicOptions & SchemaOption<Value, Read> = {},
): Topic<Value, Read> {
  checkTopicOptions(options);
  return new Topic(etcd, checkedName(name, 'the name of a topic'), options);
}
