import type { Pair } from '../../client/index.js';

/** Parses a value, or returns undefined if it is not JSON. Other programs may write to the same keys. */
export function tryParseJson<Value>(pair: Pair): Value | undefined {
  try {
    return pair.json<Value>();
  } catch {
    return undefined;
  }
}
