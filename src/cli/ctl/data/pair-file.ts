/**
 * Parses import files: the lines that `pair-line.ts` writes, or the output of `etcdctl get -w json`, either whole or
 * with one pair per line. The dashboard shares this module, so it must not use Node APIs.
 */
import { type Bytes, equalBytes, utf8 } from '../../../base/bytes.js';

export interface ReadPair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly hasLease: boolean;
}

/** By default, a server accepts 128 operations per transaction, and nesting uses up one of them. */
const operationsMax = 127;
/** Stays below the default request limit of 1.5 MiB. */
const batchBytesMax = 1 << 20;

type Fields = Readonly<Record<string, unknown>>;

/** Parses the key-value pairs in a line. Returns undefined if the line is invalid. */
export function readPairs(line: string): readonly ReadPair[] | undefined {
  try {
    const fields = JSON.parse(line.trim()) as Fields;
    return 'header' in fields ? ((fields.kvs ?? []) as Fields[]).map(pairOf) : [pairOf(fields)];
  } catch {
    return undefined;
  }
}

function pairOf(fields: Fields): ReadPair {
  // etcdctl encodes keys and values in base64, and omits an empty value.
  const own = 'mod_revision' in fields ? { key64: fields.key, value64: fields.value ?? '' } : fields;
  const key = bytesIn(own, 'key');
  if (key.length === 0) throw new SyntaxError('the key is empty');
  return { key, value: bytesIn(own, 'value'), hasLease: Number(fields.lease ?? 0) !== 0 };
}

function bytesIn(fields: Fields, name: string): Bytes {
  const [text, encoded] = [fields[name], fields[`${name}64`]];
  if (typeof text === 'string') return utf8(text);
  if (typeof encoded !== 'string') throw new SyntaxError(`the ${name} is missing`);
  const letters = atob(encoded);
  return new Uint8Array(letters.length).map((_, at) => letters.charCodeAt(at));
}

/** Groups pairs into batches that fit into a transaction. No batch contains the same key twice. */
export async function* batchesOf(pairs: AsyncIterable<ReadPair> | Iterable<ReadPair>): AsyncIterable<ReadPair[]> {
  let batch: ReadPair[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    // The key counts twice, because it may also appear in a comparison.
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
