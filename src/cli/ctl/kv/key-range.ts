/** Parses key range arguments. */
import { noBytes } from '../../../base/bytes.js';
import { type Span, spanOf } from '../../../client/kv/keys.js';
import { argumentBytes } from '../argument-bytes.js';
import { badArguments } from '../failure.js';

/** Reads `<key> [range_end]` with `--prefix` and `--from-key`. An empty key then means all keys. */
export function keyRange([word = '', end]: readonly string[], isPrefix: boolean, isFrom: boolean): Span {
  if (isPrefix && isFrom) throw badArguments('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  if (end !== undefined && (isPrefix || isFrom))
    throw badArguments('too many arguments, only accept one argument when `--prefix` or `--from-key` is set');
  const key = argumentBytes(word);
  if (isPrefix) return spanOf({ prefix: key }, noBytes);
  if (isFrom) return spanOf({ from: key }, noBytes);
  return { key, rangeEnd: end === undefined ? noBytes : argumentBytes(end) };
}
