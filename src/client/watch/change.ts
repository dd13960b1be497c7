/** What a watch reports. */
import { type Event, EventEventType, type KeyValue } from '../../gen/api.js';
import type { Pair } from '../kv/pair.js';
import type { Space } from '../kv/space.js';

interface AnyChange<Value> {
  /** The key as text. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The revision of the change. All changes of one transaction have the same. */
  readonly revision: number;
  /** All that you hear of this revision has come. Until then, you have seen only a part of a transaction. */
  readonly isLast: boolean;
  /** The pair before the change, if the watch was asked for `previous`, there was one, and it is not compacted yet. */
  readonly previous: Pair<Value> | undefined;
}

export interface Put<Value = Uint8Array> extends AnyChange<Value> {
  readonly type: 'put';
  /** The pair as it is now. Its `version` is 1 if the key is new. */
  readonly pair: Pair<Value>;
}

/** A key was deleted, or its lease has ended. */
export interface Deletion<Value = Uint8Array> extends AnyChange<Value> {
  readonly type: 'delete';
  readonly pair: undefined;
}

export type Change<Value = Uint8Array> = Put<Value> | Deletion<Value>;

/** An event as its reader gets it. */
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
