/** The change events that a watch yields. */
import { type Event, EventEventType, type KeyValue } from '../../gen/api.js';
import type { Pair } from '../kv/pair.js';
import type { Space } from '../kv/space.js';

interface AnyChange<Value> {
  /** The key as a string. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The revision of the change. All changes in a transaction share one revision. */
  readonly revision: number;
  /**
   * Whether this is the last change that the watch delivers for this revision. If it is false, you have so far seen
   * only part of a transaction.
   */
  readonly isLast: boolean;
  /**
   * The pair before the change, if the watch has the option `previous`. Undefined if the key did not exist, or if its
   * earlier value has been compacted.
   */
  readonly previous: Pair<Value> | undefined;
}

/** A change that a watch reports: a key was created or overwritten. */
export interface Put<Value = Uint8Array> extends AnyChange<Value> {
  readonly type: 'put';
  /** The new pair. Its `version` is 1 if the key was just created. */
  readonly pair: Pair<Value>;
}

/** A change that a watch reports: a key was deleted, explicitly or because its lease ended. */
export interface Deletion<Value = Uint8Array> extends AnyChange<Value> {
  readonly type: 'delete';
  readonly pair: undefined;
}

/** One change to a key, as a watch reports it. */
export type Change<Value = Uint8Array> = Put<Value> | Deletion<Value>;

/** An event that is ready for the consumer. */
export interface ReportedEvent {
  readonly event: Event;
  /** No other event of the same revision follows. */
  readonly isLast: boolean;
}

export function changeOf<Value>(space: Space<never, Value>, { event, isLast }: ReportedEvent): Change<Value> {
  const { type, kv, prevKv } = event;
  const pair = space.pair(kv as KeyValue);
  const { key, keyBytes, modRevision: revision } = pair;
  const previous = prevKv && space.pair(prevKv);
  return type === EventEventType.PUT
    ? { type: 'put', key, keyBytes, revision, isLast, pair, previous }
    : { type: 'delete', key, keyBytes, revision, isLast, pair: undefined, previous };
}
