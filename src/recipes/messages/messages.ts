/** Reads the messages of a topic: first those that are kept, and then those that come. */
import {
  type Collection,
  type Namespace,
  type Pair,
  retry,
  type Watch,
  WatchCompactedError,
} from '../../client/index.js';

export class Message<Value> {
  readonly #pair: Pair<Value>;

  constructor(pair: Pair<Value>) {
    this.#pair = pair;
  }

  /** Throws if another program has put something that is no JSON. */
  get value(): Value {
    return this.#pair.value;
  }

  /** Rises from message to message. `subscribe({ after: position })` goes on from here. */
  get position(): number {
    return this.#pair.createRevision;
  }
}

export interface Reading<Value> {
  /** For transactions. */
  readonly keys: Namespace;
  readonly messages: Collection<Value, Value>;
  readonly signal: AbortSignal | undefined;
}

/** A transaction may have 128 operations. */
const readTogether = 100;

/** Watches for messages from now on. */
export const watchFor = <Value>({ messages, signal }: Reading<Value>): Watch<Value> =>
  messages.watch({ prefix: '' }, { only: 'put', signal });

/** `watch` has begun already, so that new messages are not missed even if they end before they are read. */
export async function* messagesAfter<Value>(
  reading: Reading<Value>,
  after: number,
  watch: Watch<Value>,
): AsyncGenerator<Message<Value>, void, undefined> {
  let position = after;
  for (let present = watch; ; present = watchFor(reading)) {
    try {
      const newest = (await present.ready) - 1;
      for await (const pair of keptMessages(reading, position, newest)) {
        yield new Message(pair);
        position = pair.createRevision;
      }
      for await (const { pair } of present) {
        if (pair === undefined || pair.createRevision <= position) continue;
        yield new Message(pair);
        position = pair.createRevision;
      }
      return;
    } catch (cause) {
      // The reader was slow or cut off. What it has not read is still kept, or too old.
      if (!(cause instanceof WatchCompactedError)) throw cause;
    } finally {
      present.close();
    }
  }
}

async function* keptMessages<Value>(reading: Reading<Value>, after: number, newest: number) {
  if (after >= newest) return;
  const { messages, signal } = reading;
  const between = { minCreateRevision: after + 1, maxCreateRevision: newest } as const;
  const filter = { ...between, sortBy: 'createRevision', keysOnly: true, signal } as const;
  const { pairs } = await retry(() => messages.list({ prefix: '' }, filter), signal);
  yield* withValues(reading, pairs);
}

/** Reads only a few values at a time, because a topic may be larger than the memory. */
async function* withValues<Value>(
  { keys, messages, signal }: Reading<Value>,
  pairs: readonly Pair<Value>[],
): AsyncGenerator<Pair<Value>, void, undefined> {
  for (let i = 0; i < pairs.length; i += readTogether) {
    const reads = pairs.slice(i, i + readTogether).map(({ keyBytes }) => messages.at(keyBytes).get());
    const { results } = await retry(
      () =>
        keys
          .txn()
          .then(...reads)
          .commit({ signal }),
      signal,
    );
    // Some may have ended meanwhile.
    for (const pair of results) if (pair !== undefined) yield pair as Pair<Value>;
  }
}
