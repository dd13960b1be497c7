/** What a queue knows about an item, for those who do not hold it. */
import { type Bytes, text } from '../../base/bytes.js';
import type { Codec, Pair } from '../../client/index.js';
import type { AttemptRecord } from './attempt-record.js';
import { parseClaimant } from './claimant.js';
import { idOf } from './item-id.js';

/** The state of an item. `QueueCounts` describes each. */
export type ItemState = 'ready' | 'delayed' | 'running' | 'failed';

/** The keys of one item, at one revision. */
export interface ItemKeys {
  readonly pair: Pair;
  readonly record: AttemptRecord;
  /** The worker's key, if the item is running. */
  readonly claim: Pair | undefined;
  readonly isTaken: boolean;
  readonly dueMs: number | undefined;
}

/** An item as it was when it was read, as returned by `Queue.get`. */
export class StoredItem<Value = Uint8Array, State extends ItemState = Exclude<ItemState, 'failed'>> {
  /** The ID that the item was added with. It stays in use until the item is done, canceled or removed. */
  readonly id: string | undefined;
  readonly state: State;
  /** The raw value. */
  readonly valueBytes: Uint8Array;
  /** How many attempts the item has had, including one that is running. */
  readonly attempts: number;
  /** When a delayed item becomes ready. */
  readonly dueAt: Date | undefined;
  /** The host name of a running item's worker. Undefined for a worker of 0.9.0. */
  readonly host: string | undefined;
  /** When the running attempt began, by its worker's clock. Undefined for a worker of 0.9.0. */
  readonly startedAt: Date | undefined;
  readonly #codec: Codec<never, Value>;
  readonly #pair: Pair;

  /** @internal */
  constructor(codec: Codec<never, Value>, state: State, { pair, record, claim, isTaken, dueMs }: ItemKeys) {
    const claimant = claim && parseClaimant(claim.text());
    this.#codec = codec;
    this.#pair = pair;
    this.id = idOf(pair.key);
    this.state = state;
    this.valueBytes = pair.valueBytes;
    this.attempts = record.attempts + Number(isTaken);
    this.dueAt = state === 'delayed' && dueMs !== undefined ? new Date(dueMs) : undefined;
    this.host = claimant?.host;
    this.startedAt = claimant?.startedAt;
  }

  /** The key that holds the value. @internal */
  get pair(): Pair {
    return this.#pair;
  }

  /** The value, as in `Item.value`. In a JSON queue, reading this property throws if the value is invalid. */
  get value(): Value {
    return this.#codec.decode(this.valueBytes as Bytes);
  }

  /** Returns the value as a string. */
  text(): string {
    return text(this.valueBytes as Bytes);
  }
}
