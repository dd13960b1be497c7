/**
 * Reads what is to be imported: lines as `pair-line.ts` writes them, or the output of `etcdctl get -w json`, whole or a pair
 * on each line. The dashboard uses this, too, so it needs nothing of Node.
 */
import { type Bytes, equalBytes, utf8 } from '../../../base/bytes.js';

export interface ReadPair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly hasLease: boolean;
}

/** Servers accept 128 operations in a transaction. One of them is left for the nested transaction of each key. */
const operationsMax = 127;
/** A request may have 1.5 MiB. */
const batchBytesMax = 1 << 20;

type Fields = Readonly<Record<string, unknown>>;

/** Returns undefined if anything in the line is no pair. */
export function readPairs(line: string): readonly ReadPair[] | undefined {
  try {
    const fields = JSON.parse(line.trim()) as Fields;
    return 'header' in fields ? ((fields.kvs ?? []) as Fields[]).map(pairOf) : [pairOf(fields)];
  } catch {
    return undefined;
  }
}

function pairOf(fields: Fields): ReadPair {
  // etcd writes both in base64, and leaves out an empty value.
  const own = 'mod_revision' in fields ? { key64: fields.key, value64: fields.value ?? '' } : fields;
  const key = bytesIn(own, 'key');
  if (key.length === 0) throw new SyntaxError('a key is not empty');
  return { key, value: bytesIn(own, 'value'), hasLease: Number(fields.lease ?? 0) !== 0 };
}

function bytesIn(fields: Fields, name: string): Bytes {
  const [text, encoded] = [fields[name], fields[`${name}64`]];
  if (typeof text === 'string') return utf8(text);
  if (typeof encoded !== 'string') throw new SyntaxError(`a pair has a ${name}`);
  const letters = atob(encoded);
  return new Uint8Array(letters.length).map((_, at) => letters.charCodeAt(at));
}

/** Yields as many pairs at a time as fit into a transaction, which can put each key only once. */
export async function* batchesOf(pairs: AsyncIterable<ReadPair> | Iterable<ReadPair>): AsyncIterable<ReadPair[]> {
  let batch: ReadPair[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    // The key may be in a comparison as well.
    const size = 2 * pair.key.length + pair.value.length;
    const isFull = batch.length === operationsMax || (bytes + size > batchBytesMax && batch.length > 0);
    if (isFull || batch.some(({ key }) => equalBytes(key, pair.key))) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
