/**
 * Parses import files. Accepts the format of `pair-line.ts` (JSON lines or a JSON array) and the output of `etcdctl get
 * -w json` (one object, or one pair per line). The dashboard shares this module, so it must not use Node APIs.
 */

import { type Bytes, equalBytes, text as textOf, utf8 } from '../../../base/bytes.js';
import { endOfString, InvalidJson, readJson } from '../../../base/text/json-file.js';
import { protectionOf } from '../bulk/protection.js';
import { batchKeysMax } from '../bulk/txn-steps.js';

export interface ParsedPair {
  readonly key: Bytes;
  readonly value: Bytes;
  /** The lease that the key had, or 0. */
  readonly lease: bigint;
}

/** Stays below the default request limit of 1.5 MiB. */
const batchBytesMax = 1 << 20;

type Fields = Readonly<Record<string, unknown>>;

export class InvalidRecord extends Error {
  readonly excerpt: string;

  constructor(
    readonly line: number,
    text: string,
    /** What is wrong, unless the excerpt shows it. */
    readonly reason = '',
  ) {
    super(`line ${line} is invalid`);
    this.excerpt = text.trim().slice(0, 80);
  }
}

/** Finds the records in a file, line by line, however they are indented. It throws `InvalidRecord`. */
export class PairReader {
  /** Whether the last response of etcdctl says that its range has more keys, as after `--limit`. */
  isCutShort = false;
  /** Whether there are pairs, and none of them has a field for its value, as after `--keys-only`. */
  lacksValues = false;
  #hasPairs = false;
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
    try {
      const fields = readJson(record) as Fields;
      this.isCutShort = fields.more === true;
      const isResponse = 'header' in fields || 'kvs' in fields;
      const records = isResponse ? recordsOfResponse(fields) : [fields];
      for (const { value, value64 } of records) {
        this.lacksValues = (this.lacksValues || !this.#hasPairs) && (value ?? value64 ?? undefined) === undefined;
        this.#hasPairs = true;
      }
      return records.map((each) => (isResponse || 'mod_revision' in each ? etcdPairOf(each) : ownPairOf(each)));
    } catch (cause) {
      const reason = cause instanceof InvalidJson ? cause.reason : (cause as Error).message;
      // One record may be a whole pretty-printed dump.
      const where = cause instanceof InvalidJson && cause.line > 1 ? `line ${this.#recordLine + cause.line - 1}: ` : '';
      throw new InvalidRecord(this.#recordLine, record.replaceAll('\n', ''), where + reason);
    }
  }
}

const responseFields = ['header', 'kvs', 'more', 'count'];
const etcdFields = ['key', 'value', 'lease', 'create_revision', 'mod_revision', 'version'];
const ownFields = ['key', 'key64', 'value', 'value64', 'lease'];

function checkFields(fields: Fields, known: readonly string[]): void {
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new SyntaxError(`the field ${JSON.stringify(unknown)} is unknown`);
}

function recordsOfResponse(fields: Fields): readonly Fields[] {
  checkFields(fields, responseFields);
  const records = fields.kvs ?? [];
  if (!Array.isArray(records)) throw new SyntaxError('"kvs" is not a list');
  const pairs: readonly Fields[] = records.map(Object);
  // Text such as `/app/tls` or `true` is valid base64 too, so only the revisions show that a server wrote the list.
  if (!('revision' in Object(fields.header)) && !pairs.every((pair) => 'mod_revision' in pair))
    throw new SyntaxError(
      'cannot tell whether "kvs" is in base64, because it lacks the revisions that get -w json prints. Use a plain list of "key" and "value" for text, or of "key64" and "value64"',
    );
  return pairs;
}

/** etcdctl encodes keys and values in base64, and omits an empty value. */
function etcdPairOf(fields: Fields): ParsedPair {
  checkFields(fields, etcdFields);
  return pairOf({ key64: fields.key, value64: fields.value ?? '' }, fields.lease, '');
}

function ownPairOf(fields: Fields): ParsedPair {
  checkFields(fields, ownFields);
  return pairOf(fields, fields.lease, '0x');
}

function pairOf(fields: Fields, lease: unknown, radixPrefix: '' | '0x'): ParsedPair {
  const key = bytesIn(fields, 'key');
  if (key.length === 0) throw new SyntaxError('the key is empty');
  return { key, value: bytesIn(fields, 'value'), lease: leaseOf(key, lease || 0, radixPrefix) };
}

function leaseOf(key: Bytes, id: unknown, radixPrefix: string): bigint {
  try {
    if (typeof id !== 'number') return BigInt(`${radixPrefix}${String(id).replace(/^-/, '')}`);
    // A JSON number rounds the ID. The key of a lock, which is recognized by its lease, has all the digits.
    const named = BigInt(`0x${/\/([\da-f]{1,16})$/.exec(textOf(key))?.[1] ?? 0}`);
    return Number(named) === id ? named : BigInt(id);
  } catch {
    throw new SyntaxError('the lease is not an ID');
  }
}

function bytesIn(fields: Fields, name: string): Bytes {
  const [text, encoded] = [fields[name] ?? undefined, fields[`${name}64`] ?? undefined];
  if (text !== undefined && encoded !== undefined) throw new SyntaxError(`it has both "${name}" and "${name}64"`);
  if (typeof text === 'string') {
    // UTF-8 would replace a lone surrogate.
    if (/\p{Surrogate}/u.test(text)) throw new SyntaxError(`the ${name} is not valid Unicode`);
    return utf8(text);
  }
  if (typeof encoded !== 'string') throw new SyntaxError(`the ${name} is missing, or is not a string`);
  try {
    const binary = atob(encoded);
    // `atob` forgives spaces and missing padding, so it would turn most typed text into garbage.
    if (btoa(binary) === encoded) return new Uint8Array(binary.length).map((_, at) => binary.charCodeAt(at));
  } catch {}
  throw new SyntaxError(`the ${name} is not valid base64: ${JSON.stringify(encoded.slice(0, 40))}`);
}

/** Why an import leaves out a pair of its file, if it does. */
export function omissionOf(pair: ParsedPair, withLeased: boolean): 'index' | 'leased' | undefined {
  const protection = protectionOf(pair);
  if (protection === 'leased' && withLeased) return undefined;
  return protection === 'lock' ? 'leased' : protection;
}

/** Groups pairs into batches that fit into a transaction. No batch contains the same key twice. */
export async function* batchesOf<Pair extends Pick<ParsedPair, 'key' | 'value'>>(
  pairs: AsyncIterable<Pair> | Iterable<Pair>,
): AsyncIterable<Pair[]> {
  let batch: Pair[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    // The key may also appear in two comparisons.
    const size = 3 * pair.key.length + pair.value.length;
    const isFull = batch.length === batchKeysMax || (bytes + size > batchBytesMax && batch.length > 0);
    if (isFull || batch.some(({ key }) => equalBytes(key, pair.key))) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(pair);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
