/** Encodes and decodes values as raw bytes, JSON, or schema-validated JSON. */
import { isDeepStrictEqual } from 'node:util';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { visibleText } from '../../base/text/visible-text.js';
import { type Loss, lossesOf } from './json-loss.js';
import { isSame, partAt } from './json-parts.js';
import { bytesOf } from './keys.js';
import { mapsToItself, nameOf, type Reader, strippedPath, unreadable, withDefaults } from './stored-form.js';
import { retransformedPath, withUnknownFields } from './updated-value.js';

/** Converts values to the bytes that are stored, and back. */
export interface Codec<Written, Read> {
  encode(value: Written): Bytes;
  decode(bytes: Bytes): Read;
  /** Encodes a value that replaces one that the caller has read. Default: `encode`. @internal */
  encodeUpdate?(value: Written, old: Replaced): Bytes;
}

/** The stored value that a write replaces. */
export interface Replaced {
  readonly valueBytes: Uint8Array;
  /** Whether the program has seen the decoded value. */
  readonly isDecoded: boolean;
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

function issueText({ message, path = [] }: SchemaIssue): string {
  const names = path.map((step) => String(typeof step === 'object' ? step.key : step));
  return names.length === 0 ? message : `${names.join('.')}: ${message}`;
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
  const read: Reader = (stored) => orUnreadable(() => validate(schema, JSON.parse(JSON.stringify(stored))));
  const versionOf = (value: Written) => {
    const output = validate(schema, value);
    if (!mapsToItself(read, output)) return { stored: storedInput(schema, read, value, output), output, isInput: true };
    // Keep the order of the fields if the schema has changed nothing else, because conditions compare bytes.
    return { stored: isSame(output, value) && lossesOf(value).length === 0 ? value : output, output, isInput: false };
  };
  return {
    encode: (value) => utf8(stringify(versionOf(value).stored)),
    decode: (bytes) => validate(schema, JSON.parse(text(bytes))),
    encodeUpdate(value, { valueBytes, isDecoded }) {
      const { stored, output, isInput } = versionOf(value);
      const next = { stored: JSON.parse(stringify(stored)), output };
      const before = orUnreadable(() => JSON.parse(text(valueBytes as Bytes)));
      const old = { stored: before, output: read(before) };
      const path = isInput && isDecoded ? retransformedPath(read, old, next) : undefined;
      if (path !== undefined)
        throw new TypeError(`the schema would transform ${nameOf(path)} twice: convert it back to the schema's input`);
      return utf8(stringify(withUnknownFields(read, old, next)));
    },
  };
}

function orUnreadable(read: () => unknown): unknown {
  try {
    return read();
  } catch {
    return unreadable;
  }
}

/** Returns the JSON value to store for a schema that does not map `output` to itself. */
function storedInput(schema: StandardSchema<unknown>, read: Reader, value: unknown, output: unknown): unknown {
  const json = stringify(value);
  const input: unknown = JSON.parse(json);
  const stored = [withDefaults(read, input, output), input].find((each) => isSame(read(each), output));
  // Objects with private fields compare as equal, so look at the parts that JSON changes even then.
  const again = stored === undefined ? validateStored(schema, json) : read(stored);
  const losses = lossesOf(value);
  const loss = losses.find(({ path }) => !isDeepStrictEqual(partAt(again, path), partAt(output, path)));
  if (loss !== undefined) throw lossError(loss);
  if (stored === undefined) {
    if (losses[0] !== undefined && isSame(read(input), again)) throw lossError(losses[0]);
    throw new TypeError(
      'the schema generates a part of the value again on each read: pass that part, or make it a default',
    );
  }
  const path = strippedPath(read, stored, output);
  if (path === undefined) return stored;
  throw new TypeError(`the schema strips ${nameOf(path)}, but its input must be stored: remove that field first`);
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
