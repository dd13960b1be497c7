import { anyOf } from '../base/any-of.js';
import { AbortableIterator } from './abortable-iterator.js';
import { isClientClosed } from './errors.js';

/** Makes an async generator end as soon as its reader leaves, or the client is closed. */
export function untilLeft<Item>(
  generate: (signal: AbortSignal) => AsyncGenerator<Item, void, undefined>,
  signal?: AbortSignal,
): AsyncIterableIterator<Item, undefined> {
  const left = new AbortController();
  return new AbortableIterator(left, generate(anyOf(left.signal, signal)), isClientClosed);
}
