/**
 * Decodes the objects that kube-apiserver stores as protobuf: an envelope with the API version and the kind, around a
 * message of that kind. Names and types come from `messages.ts`. A field that is not known there is shown by its number,
 * as `#7`, and its type is guessed.
 */
import { printDuration, tryDecodeUtf8 } from '../base/text/go-text.js';
import { parseJson } from '../base/text/json.js';
import { kinds, messages } from './messages.js';
import { base64Of, depthMax, type Fields, integerOf, isFields, MalformedError, type Tree } from './tree.js';
import { type WireFields, type WireValue, wireFieldsOf } from './wire-fields.js';

/** Decodes an envelope and the object in it. Throws `MalformedError` on invalid input. */
export function decodeProtobuf(envelope: Uint8Array): Fields {
  const outer = wireFieldsOf(envelope);
  const type = wireFieldsOf(bytesIn(outer, 1));
  const [apiVersion, kind] = [decodeUtf8(bytesIn(type, 1)), decodeUtf8(bytesIn(type, 2))];
  const content = bytesIn(outer, 2);
  const known = kinds.get(`${apiVersion} ${kind}`);
  return { apiVersion, kind, ...(known === undefined ? decodeUnknownKind(content) : decodeMessage(known, content, 0)) };
}

/** Decodes an object of unknown kind. Field 1 is tried as its metadata, as in nearly all kinds. */
function decodeUnknownKind(content: Uint8Array): Fields {
  return tryDecode(() => decodeMessage('Object', content, 0)) ?? decodeMessage('', content, 0);
}

function tryDecode<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (cause) {
    if (cause instanceof MalformedError) return undefined;
    throw cause;
  }
}

interface Field {
  /** Empty for an inlined message, whose fields are merged into its parent. */
  readonly name: string;
  readonly shape: string;
  readonly type: string;
  readonly showsZero: boolean;
}

const parsedMessages = new Map<string, ReadonlyMap<number, Field>>();

function fieldsOfMessage(name: string): ReadonlyMap<number, Field> {
  const known = parsedMessages.get(name);
  if (known !== undefined) return known;
  const rows = [...(messages[name] ?? '').matchAll(/(\d+):([\w-]*):([[{]?)([\w.]+)(!?)/g)];
  const fields = new Map(
    rows.map(([, number, field = '', shape = '', type = '', zero]) => [
      Number(number),
      { name: field, shape, type, showsZero: zero === '!' },
    ]),
  );
  parsedMessages.set(name, fields);
  return fields;
}

function decodeMessage(name: string, bytes: Uint8Array, depth: number): Fields {
  if (depth > depthMax) throw new MalformedError('it is nested too deeply');
  const known = fieldsOfMessage(name);
  const entries = [...wireFieldsOf(bytes)].flatMap(([number, values]): (readonly [string, Tree])[] => {
    const field = known.get(number);
    if (field === undefined) {
      const guesses = values.map((value) => guessValue(value, depth + 1));
      return [[`#${number}`, guesses.length === 1 ? (guesses[0] ?? null) : guesses]];
    }
    const value = fieldValue(field, values, depth + 1);
    if (field.name === '' && isFields(value)) return Object.entries(value);
    // The protobuf encoding includes most unset fields, but the JSON form omits them.
    return value === null || (!value && !field.showsZero) ? [] : [[field.name, value]];
  });
  return Object.fromEntries(entries);
}

function fieldValue({ shape, type }: Field, values: readonly WireValue[], depth: number): Tree {
  if (shape === '[') return values.map((value) => typedValue(type, value, depth));
  if (shape !== '{') return typedValue(type, values.at(-1), depth);
  const pairs = values.map((value) => wireFieldsOf(asBytes(value)));
  return Object.fromEntries(
    pairs.map((pair) => [decodeUtf8(bytesIn(pair, 1)), typedValue(type, pair.get(2)?.at(-1), depth)]),
  );
}

function typedValue(type: string, value: WireValue | undefined, depth: number): Tree {
  if (type === 'int') return integerOf(asNumber(value));
  if (type === 'bool') return asNumber(value) !== 0n;
  if (type === 'string') return decodeUtf8(asBytes(value));
  if (type === 'bytes') return base64Of(asBytes(value));
  const custom = customDecoders[type];
  return custom === undefined ? decodeMessage(type, asBytes(value), depth) : custom(wireFieldsOf(asBytes(value)));
}

/** Decoders for messages with a custom JSON form, such as a string. */
const customDecoders: Readonly<Record<string, (fields: WireFields) => Tree>> = {
  Time: (fields) => timeOf(fields, ''),
  MicroTime: (fields) => timeOf(fields, `.${String(numberIn(fields, 2) / 1000n).padStart(6, '0')}`),
  Duration: (fields) => printDuration(Number(numberIn(fields, 1)) / 1e6),
  Quantity: (fields) => decodeUtf8(bytesIn(fields, 1)),
  IntOrString: (fields) =>
    numberIn(fields, 1) === 0n ? integerOf(numberIn(fields, 2)) : decodeUtf8(bytesIn(fields, 3)),
  Strings: (fields) => (fields.get(1) ?? []).map((value) => decodeUtf8(asBytes(value))),
  Json: (fields) => {
    const raw = bytesIn(fields, 1);
    return (parseJson(decodeUtf8(raw)) as Tree | undefined) ?? base64Of(raw);
  },
};

const daySeconds = 86_400;

/** Formats a time as RFC 3339 in UTC. Core code may not use `Date`, so this counts 400-year eras starting in March. */
function timeOf(fields: WireFields, fraction: string): string | null {
  if (fields.size === 0) return null;
  const seconds = Number(numberIn(fields, 1));
  const days = Math.floor(seconds / daySeconds);
  const era = Math.floor((days + 719_468) / 146_097);
  const dayOfEra = days + 719_468 - era * 146_097;
  const div = (count: number, length: number) => Math.floor(count / length);
  const year = div(dayOfEra - div(dayOfEra, 1460) + div(dayOfEra, 36_524) - div(dayOfEra, 146_096), 365);
  const dayOfYear = dayOfEra - (365 * year + div(year, 4) - div(year, 100));
  const month = div(5 * dayOfYear + 2, 153);
  const secondOfDay = seconds - days * daySeconds;
  const pad2 = (count: number) => String(count).padStart(2, '0');
  const date = [
    year + era * 400 + div(month, 10),
    pad2(((month + 2) % 12) + 1),
    pad2(dayOfYear - div(153 * month + 2, 5) + 1),
  ];
  return `${date.join('-')}T${[div(secondOfDay, 3600), div(secondOfDay, 60) % 60, secondOfDay % 60].map(pad2).join(':')}${fraction}Z`;
}

/** Decodes a field of unknown type: as text if it looks like text, otherwise as a message, or else as base64. */
function guessValue(value: WireValue, depth: number): Tree {
  if (typeof value === 'bigint') return integerOf(value);
  const text = tryDecodeUtf8(value);
  // The tag of field 1 is a line feed, so a leading line feed suggests a message.
  const isText = text !== undefined && !/[^\P{Cc}\t\r\n]/u.test(text);
  if (isText && !text.startsWith('\n')) return text;
  return tryDecode(() => decodeMessage('', value, depth)) ?? (isText ? text : base64Of(value));
}

function asBytes(value: WireValue = new Uint8Array()): Uint8Array {
  if (typeof value === 'bigint') throw new MalformedError('a field has the wrong type');
  return value;
}

function asNumber(value: WireValue = 0n): bigint {
  if (typeof value !== 'bigint') throw new MalformedError('a field has the wrong type');
  return value;
}

const bytesIn = (fields: WireFields, number: number): Uint8Array => asBytes(fields.get(number)?.at(-1));
const numberIn = (fields: WireFields, number: number): bigint => asNumber(fields.get(number)?.at(-1));

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const decodeUtf8 = (bytes: Uint8Array): string => decoder.decode(bytes);
