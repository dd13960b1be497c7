/** Finds the key that best stands for a transaction. It decodes nothing else, because it runs when a member is slow. */
import type { Bytes } from '../base/bytes.js';
import { Reader } from '../wire/proto/reader.js';

const [field1, field2, field3, field4] = [0x0a, 0x12, 0x1a, 0x22];
/** Limits the search in transactions that begin with another transaction. */
const depthMax = 8;

/** The key of the first operation, or else of the first comparison. */
export function firstKeyOf(txn: Bytes, depth = 0): Bytes | undefined {
  const operation = firstField(txn, field2, field3);
  const nested = firstField(operation, field4);
  const key =
    nested === undefined || depth === depthMax
      ? firstField(firstField(operation, field1, field2, field3), field1)
      : firstKeyOf(nested, depth + 1);
  return key ?? firstField(firstField(txn, field1), field3);
}

/** The content of the first field that has one of these tags. */
function firstField(message: Bytes | undefined, ...tags: readonly number[]): Bytes | undefined {
  if (message === undefined) return undefined;
  const reader = new Reader();
  reader.open(message, 0, message.length);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tags.includes(tag)) return reader.view();
    reader.skip(tag);
  }
  return undefined;
}
