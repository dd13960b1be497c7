/**
 * Topics: messages for everybody who subscribes, in one order, kept for a while.
 *
 *     orders/messages/694d5c1f/7   {"id":7}   a key for each message; their order is that of the revisions
 *     orders/readers/mailer        1042       how far a named subscriber has read
 *
 * Nobody has to clean up, because messages end with their leases.
 */
import { anyOf } from '../../base/any-of.js';
import {
  AbortableIterator,
  type Collection,
  type Limits,
  type Namespace,
  retry,
  signalOf,
} from '../../client/index.js';
import { Bookmark } from './bookmark.js';
import { type Message, messagesAfter, watchFor } from './messages.js';
import { PassingLease } from './passing-lease.js';

export interface TopicOptions {
  /** How long messages are kept for subscribers that are not there, or far behind. Default: an hour. */
  readonly keepSeconds?: number | undefined;
}

export interface SubscribeOptions {
  /**
   * A name under which the cluster remembers what was read. The next subscription with this name goes on from there. A
   * message counts as read when you ask for the next one.
   */
  readonly as?: string | undefined;
  /**
   * Begins after the message with this `position`. 0 means with the oldest message. Default: only new messages. If the
   * cluster remembers what `as` has read, it goes on from there instead.
   */
  readonly after?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

const defaultKeepSeconds = 3600;

export class Topic<Value> {
  readonly #keys: Namespace;
  readonly #messages: Collection<Value, Value>;
  readonly #lease: PassingLease;
  /** The number of messages that were named here. */
  #named = 0;

  constructor(etcd: Namespace, name: string, { keepSeconds = defaultKeepSeconds }: TopicOptions) {
    this.#keys = etcd.namespace(`${name}/`);
    this.#messages = this.#keys.collection<Value>('messages/');
    this.#lease = new PassingLease(etcd.leases, keepSeconds);
  }

  /**
   * Sends a message to all subscribers, exactly once, and resolves to its position. While the cluster is not available,
   * this tries again until `signal` is aborted, or `timeoutMs` is over.
   */
  publish(value: Value, limits: Limits = {}): Promise<number> {
    const signal = signalOf(limits);
    return this.#lease.use((lease) => {
      // Nobody else has this lease, so nobody else uses this name.
      const key = `${BigInt.asUintN(64, lease).toString(16)}/${this.#named++}`;
      return retry(() => this.#put(key, value, { lease, signal }), signal);
    }, signal);
  }

  async #put(key: string, value: Value, options: { lease: bigint; signal: AbortSignal | undefined }): Promise<number> {
    const spot = this.#messages.at(key);
    // If the key exists, an earlier attempt has succeeded, but its answer was lost.
    const txn = this.#keys.txn().if(spot.version.equals(0)).then(spot.put(value, options)).else(spot.get());
    const done = await txn.commit({ signal: options.signal });
    return done.succeeded ? done.revision : (done.results[0]?.createRevision ?? done.revision);
  }

  /**
   * Resolves when no new message can be missed any more. The messages then come in order, each once.
   *
   *     for await (const { value } of await orders.subscribe({ as: 'mailer' })) ...
   */
  async subscribe(options: SubscribeOptions = {}): Promise<AsyncGenerator<Message<Value>, void, undefined>> {
    const { as: name, signal } = options;
    const left = new AbortController();
    const reading = { keys: this.#keys, messages: this.#messages, signal: anyOf(left.signal, signal) };
    const bookmark = name === undefined ? undefined : new Bookmark(this.#keys, `readers/${name}`, signal);
    const known = (await bookmark?.read()) ?? options.after;
    const watch = watchFor(reading);
    try {
      const after = known ?? (await watch.ready) - 1;
      // If this process dies before its first message, the next one still begins here.
      bookmark?.reached(after);
      await Promise.all([watch.ready, bookmark?.saved()]);
      return new AbortableIterator(left, this.#read(messagesAfter(reading, after, watch), bookmark));
    } catch (cause) {
      watch.close();
      throw cause;
    }
  }

  async *#read(
    messages: AsyncGenerator<Message<Value>, void, undefined>,
    bookmark: Bookmark | undefined,
  ): AsyncGenerator<Message<Value>, void, undefined> {
    try {
      for await (const message of messages) {
        yield message;
        bookmark?.reached(message.position);
      }
    } finally {
      await bookmark?.saved();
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
  return new Topic(etcd, name, options);
}
