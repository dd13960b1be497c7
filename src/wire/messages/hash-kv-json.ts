/**
 * The JSON bodies of the peer hash check: `HashKVRequest` and `HashKVResponse` as Go's `encoding/json` writes them,
 * with plain numbers and without zero fields.
 */
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { jsonText, parseJson } from '../../base/text/json.js';

export interface PeerHash {
  readonly hash: number;
  readonly compactRevision: number;
  /** The revision that was hashed. */
  readonly revision: number;
  /** The newest revision of the member when it responded. */
  readonly current: number;
}

export function encodeHashKvRequest(revision: number): Bytes {
  return utf8(jsonText({ revision: revision || undefined }));
}

/** Returns the requested revision, clamped to a safe integer, or undefined if Go would reject the input. */
export function decodeHashKvRequest(bytes: Bytes): number | undefined {
  const fields = parseObject(bytes);
  return fields === undefined ? undefined : integerOf(fields, 'revision');
}

export function encodeHashKvResponse({ hash, compactRevision, revision, current }: PeerHash): Bytes {
  return utf8(
    jsonText({
      header: { revision: current || undefined },
      hash: hash || undefined,
      compact_revision: compactRevision || undefined,
      hash_revision: revision || undefined,
    }),
  );
}

export function decodeHashKvResponse(bytes: Bytes): PeerHash | undefined {
  const fields = parseObject(bytes);
  if (fields === undefined) return undefined;
  const hash = integerOf(fields, 'hash');
  const compactRevision = integerOf(fields, 'compact_revision');
  const revision = integerOf(fields, 'hash_revision');
  const current = isObject(fields.header) ? integerOf(fields.header, 'revision') : 0;
  if (hash === undefined || compactRevision === undefined || revision === undefined || current === undefined) return;
  return { hash, compactRevision, revision, current };
}

type JsonObject = Readonly<Record<string, unknown>>;
const isObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Parses a JSON object. Like Go, treats `null` as an empty object. */
function parseObject(bytes: Bytes): JsonObject | undefined {
  const value = parseJson(text(bytes));
  if (value === null) return {};
  return isObject(value) ? value : undefined;
}

/** `parseJson` returns long integers as text. */
const longInteger = /^-?\d{16,19}$/;

/** Returns an integer field: 0 if missing, undefined if invalid. As in Go, the name is case-insensitive. */
function integerOf(object: JsonObject, name: string): number | undefined {
  const key = Object.keys(object).findLast((each) => each.toLowerCase() === name);
  const value = key === undefined ? null : object[key];
  if (value === null) return 0;
  if (typeof value === 'string' && longInteger.test(value)) return clamp(Number(value));
  return typeof value === 'number' && Number.isInteger(value) ? clamp(value) : undefined;
}

const clamp = (value: number) => Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
