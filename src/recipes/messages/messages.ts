/** Reads a topic's retained messages, followed by new ones as they arrive. */
import {
  type Collection,
  HistoryResetError,
  type Namespace,
  type Pair,
  retry,
  type Watch,
  WatchCompactedError,
} from '../../client/index.js';
import type { Bookmark } from './bookmark.js';
import type { Cursor } from './cursor.js';
import { isMessageKey } from './message-key.js';

/** A message that a subscriber has received from a `Topic`. */
export class Message<Value> {
  readonly #pair: Pair<Value>;

  constructor(pair: Pair<Value>) {
    this.#pair = pair;
  }

  /**
   * The decoded message. Reading this property throws if the message is not JSON or fails the topic's schema, which
   * can happen if another program wrote it.
   */
  get value(): Value {
    return this.#pair.value;
  }

  /**
   * The position of the message in its topic: a number that increases with each message. `subscribe({ after: position
   * })` resumes after this message. After the cluster is restored from a backup, new messages can have lower positions
   * than those that you received before the restore.
   */
  get position(): number {
    return this.#pair.createRevision;
  }
}

export interface Subscription<Value> {
  /** The namespace in which transactions run. */
  readonly keys: Namespace;
  readonly messages: Collection<never, Value>;
  readonly cursor: Cursor;
  /** Set only for named subscriptions. */
  readonly bookmark: Bookmark | undefined;
  readonly signal: AbortSignal;
}

/** The number of messages to read per transaction, below the default limit of 128 operations. */
const readBatchSize = 100;

/** Watches for messages from now on. */
export const watchMessages = <Value>({ messages, signal }: Subscription<Value>): Watch<Value> =>
  messages.watch({ prefix: '' }, { only: 'put', signal, waitsForQuota: true });

/** Yields unread messages. `watch` must already be running, so that it captures new messages before they expire. */
export async function* messagesOf<Value>(
  sub: Subscription<Value>,
  watch: Watch<Value>,
): AsyncGenerator<Message<Value>, void, undefined> {
  const { cursor, bookmark, signal } = sub;
  using _ = cursor;
  for (let current = watch; ; current = watchMessages(sub)) {
    try {
      const newest = (await current.ready) - 1;
      if (cursor.isStale) {
        await cursor.rewind(newest, (until) => keysBetween(sub, 0, until));
        await bookmark?.save(cursor.position, signal);
      }
      for await (const pair of unread(sub, newest, current)) {
        if (cursor.isStale) break;
        yield new Message(pair);
        cursor.advance(pair);
        if (cursor.isStale) break;
        // Save before delivering the next message, so that at most one is repeated after a crash.
        await bookmark?.save(cursor.position, signal);
      }
      if (!cursor.isStale) return;
    } catch (cause) {
      // After a compaction or a restore, list the unread messages again. Only expired ones are lost.
      if (!(cause instanceof WatchCompactedError || cause instanceof HistoryResetError)) throw cause;
    } finally {
      current.close();
    }
  }
}

async function* unread<Value>(sub: Subscription<Value>, newest: number, watch: Watch<Value>) {
  const { cursor } = sub;
  yield* withValues(sub, await keysBetween(sub, cursor.position, newest));
  for await (const { key, pair } of watch)
    if (pair !== undefined && isMessageKey(key) && pair.createRevision > cursor.position) yield pair;
}

/** Lists the messages with positions in (`after`, `until`], without their values. */
async function keysBetween<Value>({ messages, signal }: Subscription<Value>, after: number, until: number) {
  if (after >= until) return [];
  const between = { minCreateRevision: after + 1, maxCreateRevision: until } as const;
  const filter = { ...between, sortBy: 'createRevision', keysOnly: true, signal } as const;
  const { pairs } = await retry(() => messages.list({ prefix: '' }, filter), signal);
  return pairs.filter(({ key }) => isMessageKey(key));
}

/** Fetches the values of `pairs` in batches, because a topic may not fit in memory. */
async function* withValues<Value>(
  { keys, messages, signal }: Subscription<Value>,
  pairs: readonly Pair<Value>[],
): AsyncGenerator<Pair<Value>, void, undefined> {
  for (let i = 0; i < pairs.length; i += readBatchSize) {
    const reads = pairs.slice(i, i + readBatchSize).map(({ keyBytes }) => messages.at(keyBytes).get());
    const { results } = await retry(
      () =>
        keys
          .txn()
          .then(...reads)
          .commit({ signal }),
      signal,
    );
    // Some messages may have expired since they were listed.
    for (const pair of results) if (pair !== undefined) yield pair as Pair<Value>;
  }
}
