/**
 * Parses import files. Accepts the format of `pair-line.ts` (JSON lines or a JSON array) and the output of `etcdctl get
 * -w json` (one object, or one pair per line). The dashboard shares this module, so it must not use Node APIs.
 */
import { type Bytes, equalBytes, utf8 } from '../../../base/bytes.js';

export interface ParsedPair {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly hasLease: boolean;
}

/** By default, a server accepts 128 operations per transaction, and nesting uses up one of them. */
const operationsMax = 127;
/** Stays below the default request limit of 1.5 MiB. */
const batchBytesMax = 1 << 20;

type Fields = Readonly<Record<string, unknown>>;

export class InvalidRecord extends Error {
  readonly excerpt: string;

  constructor(
    readonly line: number,
    text: string,
  ) {
    super(`line ${line} is invalid`);
    this.excerpt = text.trim().slice(0, 80);
  }
}

/** Finds the records in a file, line by line, however they are indented. It throws `InvalidRecord`. */
export class PairReader {
  #line = 0;
  /** The unfinished record, and the line on which it started. */
  #record = '';
  #recordLine = 0;
  #depth = 0;
  /** The line on which the enclosing array started, or 0 outside an array. */
  #arrayLine = 0;

  *add(line: string): Iterable<ParsedPair> {
    this.#line++;
    let start = 0;
    for (let at = 0; at < line.length; at++) {
      const char = line.charAt(at);
      if (this.#depth === 0) {
        if (char !== '{') this.#checkSeparator(char, line);
        else [start, this.#recordLine, this.#depth] = [at, this.#line, 1];
      } else if (char === '"') at = endOfString(line, at);
      else if (char === '{') this.#depth++;
      else if (char === '}' && --this.#depth === 0) yield* this.#finish(line.slice(start, at + 1));
    }
    if (this.#depth > 0) this.#record += `${line.slice(start)}\n`;
  }

  /** Call at the end of the file. Throws if the file is truncated. */
  end(): void {
    if (this.#depth > 0) throw new InvalidRecord(this.#recordLine, this.#record.split('\n', 1).join());
    if (this.#arrayLine > 0) throw new InvalidRecord(this.#arrayLine, 'the array is not closed');
  }

  #checkSeparator(char: string, line: string): void {
    const isInArray = this.#arrayLine > 0;
    if (char === (isInArray ? ']' : '[')) this.#arrayLine = isInArray ? 0 : this.#line;
    else if (char.trim() !== '' && !(isInArray && char === ',')) throw new InvalidRecord(this.#line, line);
  }

  #finish(rest: string): readonly ParsedPair[] {
    const record = this.#record + rest;
    this.#record = '';
    const pairs = readPairs(record);
    if (pairs === undefined) throw new InvalidRecord(this.#recordLine, record.replaceAll('\n', ''));
    return pairs;
  }
}

/** Returns the position of the closing quote, or the end of the line if there is none. */
function endOfString(line: string, opening: number): number {
  let at = opening + 1;
  while (at < line.length && line[at] !== '"') at += line[at] === '\\' ? 2 : 1;
  return at;
}

/** Parses the key-value pairs in a record. Returns undefined if it is invalid. */
function readPairs(line: string): readonly ParsedPair[] | undefined {
  try {
    const fields = JSON.parse(line.trim()) as Fields;
    return 'header' in fields ? ((fields.kvs ?? []) as Fields[]).map(pairOf) : [pairOf(fields)];
  } catch {
    return undefined;
  }
}

function pairOf(fields: Fields): ParsedPair {
  // etcdctl encodes keys and values in base64, and omits an empty value.
  const normalized = 'mod_revision' in fields ? { key64: fields.key, value64: fields.value ?? '' } : fields;
  const key = bytesIn(normalized, 'key');
  if (key.length === 0) throw new SyntaxError('the key is empty');
  return { key, value: bytesIn(normalized, 'value'), hasLease: Number(fields.lease ?? 0) !== 0 };
}

function bytesIn(fields: Fields, name: string): Bytes {
  const [text, encoded] = [fields[name], fields[`${name}64`]];
  if (typeof text === 'string') return utf8(text);
  if (typeof encoded !== 'string') throw new SyntaxError(`the ${name} is missing`);
  const binary = atob(encoded);
  return new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at));
}

/** Groups pairs into batches that fit into a transaction. No batch contains the same key twice. */
export async function* batchesOf(pairs: AsyncIterable<ParsedPair> | Iterable<ParsedPair>): AsyncIterable<ParsedPair[]> {
  let batch: ParsedPair[] = [];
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
