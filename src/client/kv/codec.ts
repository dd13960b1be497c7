/** Encodes and decodes values as raw bytes, JSON, or schema-validated JSON. */
import { isDeepStrictEqual } from 'node:util';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { visibleText } from '../../base/text/visible-text.js';
import { type Loss, lossesOf } from './json-loss.js';
import { isSame, jsonOf, nameOf, type Path, partAt, withParts } from './json-parts.js';
import { bytesOf } from './keys.js';
import { type Reader, unreadable, type Version } from './probes.js';
import {
  hasClockDefault,
  type IsStored,
  inputForms,
  isRestorable,
  stabilityCheck,
  strippedPath,
} from './stored-form.js';
import { storedFieldsOf, unmarked, withMarks, withUnknownFields } from './unknown-fields.js';
import { retransformedPath } from './updated-value.js';

/** Converts values to the bytes that are stored, and back. */
export interface Codec<Written, Read> {
  encode(value: Written): Bytes;
  decode(bytes: Bytes): Read;
  /** Encodes the operand of a comparison. Default: `encode`. @internal */
  encodeCompared?(value: Written): Bytes;
  /** Decodes a value that may be written back to the key with this ID. Default: `decode`. @internal */
  decodeForUpdate?(bytes: Bytes, keyId: string): Read;
  /** Encodes a value that replaces one that the caller has read. Default: `encode`. @internal */
  encodeUpdate?(value: Written, old: Replaced): Bytes;
}

/** The stored value that a write replaces, and what the program has seen of it. */
export interface Replaced {
  readonly valueBytes: Uint8Array;
  /** The ID that was passed to `decodeForUpdate`. */
  readonly keyId?: string | undefined;
  /** The output of a schema, if the program has read it. */
  readonly seenOutput?: { readonly decoded: unknown } | undefined;
  /** Whether the program has read the stored JSON. */
  readonly hasSeenInput?: boolean | undefined;
}

export const bytesCodec: Codec<string | Uint8Array, Uint8Array> = {
  encode: (value) => bytesOf(value, 'a value'),
  decode: (bytes) => bytes,
};

/**
 * A schema from any library that implements [Standard Schema](https://standardschema.dev), such as Zod, Valibot or
 * ArkType. You can pass such a schema as it is, without an adapter.
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** A value failed schema validation when it was written or read. */
export class InvalidValueError extends Error {
  override readonly name = 'InvalidValue';

  constructor(
    readonly issues: readonly SchemaIssue[],
    /** The key whose value was read. Undefined for a write. */
    readonly key?: string,
  ) {
    super(messagePrefixFor(key) + issues.map(issueText).join('; '));
  }
}

const messagePrefixFor = (key: string | undefined): string =>
  key === undefined ? '' : `the value of '${visibleText(key)}': `;

/** Returns a copy of a decoding error, of the same class, with `key` added to its message. @internal */
export function withKey(cause: unknown, key: string): unknown {
  if (cause instanceof InvalidValueError) return new InvalidValueError(cause.issues, key);
  return cause instanceof SyntaxError ? new SyntaxError(messagePrefixFor(key) + cause.message, { cause }) : cause;
}

const pathOf = ({ path = [] }: SchemaIssue): Path =>
  Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));

function issueText(issue: SchemaIssue): string {
  const names = pathOf(issue);
  return names.length === 0 ? issue.message : `${names.join('.')}: ${issue.message}`;
}

/**
 * A codec for JSON values. Both writes and reads validate the value against the schema. A write stores the schema's
 * output, with its defaults and without the fields that it strips. If the schema would transform that output again, a
 * write stores the input and its defaults instead, and throws if the input has a stripped field.
 *
 * A write also throws if a read would return another value: because the schema generates one each time, or because JSON
 * would change a part, such as a `Map`, a `Date` or `NaN`, that the schema does not restore.
 */
export function jsonCodec<Written, Read>(schema?: StandardSchema<Written, Read>): Codec<Written, Read> {
  if (schema !== undefined) return schemaCodec(schema);
  return {
    encode(value) {
      const json = stringify(value);
      const [loss] = lossesOf(value);
      if (loss !== undefined) throw lossError(loss);
      return utf8(json);
    },
    decode: (bytes) => JSON.parse(text(bytes)),
  };
}

function schemaCodec<Written, Read>(schema: StandardSchema<Written, Read>): Codec<Written, Read> {
  const read = readerOf(schema);
  const decode = (bytes: Bytes) => validate(schema, JSON.parse(text(bytes)));
  const encode = (value: Written) => utf8(stringify(versionOf(schema, value).stored));
  return {
    encode,
    decode,
    encodeCompared(value) {
      // A record may hold the input or the output, depending on which client wrote it, and an object unknown fields.
      const json = stringify(versionOf(schema, value).stored);
      if (json === jsonOf(value) && !/^[[{]/.test(json)) return utf8(json);
      throw new TypeError('this value may be stored as other bytes: compare modRevision');
    },
    decodeForUpdate: (bytes, keyId) =>
      withMarks(read, { stored: JSON.parse(text(bytes)), output: decode(bytes) }, keyId),
    encodeUpdate(value, replaced) {
      const stored = parsed(replaced.valueBytes);
      if (stored === undefined) return encode(value);
      const old = { stored, output: read(stored).value };
      const isStored = replaced.hasSeenInput ? storedFieldsOf(stored) : undefined;
      const next = versionOf(schema, value, isStored);
      const path = replaced.seenOutput && retransformedPath(read, old, next);
      if (path === undefined)
        return utf8(stringify(withUnknownFields(read, { ...replaced, ...old, isStored }, { ...next, value })));
      throw new TypeError(
        `the schema could transform ${nameOf(path)} twice: start from old.json() instead of old.value, or in an stm read without the schema`,
      );
    },
  };
}

function readerOf(schema: StandardSchema<unknown>): Reader {
  return (stored, parts) => {
    try {
      return { value: validate(schema, withParts(stored, parts)), issues: [] };
    } catch (cause) {
      const issues = cause instanceof InvalidValueError ? Array.from(cause.issues, pathOf) : [];
      return { value: unreadable, issues: issues.length > 0 ? issues : [[]] };
    }
  };
}

function parsed(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(text(bytes as Bytes));
  } catch {
    return undefined;
  }
}

/** Chooses what to store for a value. `isStored` tells which stripped fields may stay. */
function versionOf(
  schema: StandardSchema<unknown>,
  marked: unknown,
  isStored?: IsStored,
): Version & { isInput: boolean } {
  const [read, value] = [readerOf(schema), unmarked(marked)];
  const output = validate(schema, value);
  const isStable = stabilityCheck(schema, read, value, output);
  if (isRestorable(output) && isStable(output)) {
    // Keep the order of the fields if the schema has changed nothing else, because conditions compare bytes.
    const [json, given] = [stringify(output), jsonOf(value)];
    const isUnchanged = given !== undefined && given !== json && isSame(JSON.parse(given), JSON.parse(json));
    return { stored: JSON.parse(isUnchanged ? given : json), output, isInput: false };
  }
  const stored = storedInput(schema, value, output, isStable);
  const path = strippedPath(read, { stored, output }, isStored);
  if (path === undefined) return { stored, output, isInput: true };
  throw new TypeError(
    `the schema strips ${nameOf(path)}, but its input must be stored: remove that field, or return it`,
  );
}

/** Returns the JSON value to store for a schema that does not map `output` to itself. */
function storedInput(
  schema: StandardSchema<unknown>,
  value: unknown,
  output: unknown,
  isStable: (stored: unknown) => boolean,
): unknown {
  const [read, json] = [readerOf(schema), stringify(value)];
  const input: unknown = JSON.parse(json);
  const stored = inputForms(read, input, output).find(isStable);
  const losses = lossesOf(value);
  if (stored === undefined || losses.length > 0) {
    // Objects with private fields compare as equal, so look at the parts that JSON changes even then.
    const again = stored === undefined ? validateStored(schema, json) : read(stored).value;
    const loss = losses.find(({ path }) => !isDeepStrictEqual(partAt(again, path), partAt(output, path)));
    if (loss !== undefined) throw lossError(loss);
    if (stored === undefined && losses[0] !== undefined && isSame(read(input).value, again)) throw lossError(losses[0]);
  }
  if (stored !== undefined && !hasClockDefault(read, { stored, output })) return stored;
  throw new TypeError(
    'the schema generates a part of the value again on each read: make it a default that JSON can store, as z.coerce.date().default(...) does',
  );
}

function stringify(value: unknown): string {
  const json = JSON.stringify(value) as string | undefined;
  if (json === undefined) throw new TypeError(`JSON cannot represent a value of type ${typeof value}`);
  return json;
}

function validateStored(schema: StandardSchema<unknown>, json: string): unknown {
  try {
    return validate(schema, JSON.parse(json));
  } catch (cause) {
    if (!(cause instanceof InvalidValueError)) throw cause;
    const issues = cause.issues.map((issue) => ({ ...issue, message: `${issue.message}, once stored as JSON` }));
    throw new InvalidValueError(issues);
  }
}

function lossError({ path, what }: Loss): TypeError {
  return new TypeError(
    `${nameOf(path)} is ${what}, which would not survive being stored as JSON: convert it, or use a schema that restores it`,
  );
}

function validate<Read>(schema: StandardSchema<unknown, Read>, value: unknown): Read {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise) {
    // Zod also returns a promise if a transform throws, and rejects it.
    result.catch(() => {});
    throw new TypeError('a schema must not be asynchronous');
  }
  if (result.issues !== undefined) throw new InvalidValueError(result.issues);
  return result.value;
}
