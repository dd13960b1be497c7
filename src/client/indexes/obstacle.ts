/** Why an index cannot be built. */
import { errorText } from '../../base/error-text.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { Pair } from '../kv/pair.js';

/** An index cannot be built, because of a record or a missing permission. */
export class BuildError extends Error {}

/** A record that cannot be indexed, and so keeps an index from being complete. */
export interface Obstacle {
  readonly index: string;
  readonly key: Uint8Array;
  readonly error: Error;
}

export function obstacleOf(index: string, { key, keyBytes }: Pair<unknown>, cause: unknown): Obstacle {
  const advice = 'delete it, or fix it through a collection without indexes and call buildIndexes()';
  const message = `index '${index}': the record '${visibleText(key)}' cannot be indexed: ${errorText(cause)} (${advice})`;
  return { index, key: keyBytes.slice(), error: new BuildError(message, { cause }) };
}
