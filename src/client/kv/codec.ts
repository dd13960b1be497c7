/** Encodes and decodes values as raw bytes, JSON, or schema-validated JSON. */
import { isDeepStrictEqual } from 'node:util';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { visibleText } from '../../base/text/visible-text.js';
import { differsAtFixedPart, type Loss, lossesOf, partAt } from './json-loss.js';
import { bytesOf } from './keys.js';

/** Converts values to the bytes that are stored, and back. */
export interface Codec<Written, Read> {
  encode(value: Written): Bytes;
  decode(bytes: Bytes): Read;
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
 * A codec for JSON values. Both writes and reads validate the value against the schema. If the schema also transforms
 * values, a write stores the original value, and a read returns the transformed one.
 *
 * A write throws if JSON would change a part of the value, such as a `Map`, a `Date` or `NaN`, and the
 * schema does not restore that part.
 */
export function jsonCodec<Written, Read>(schema?: StandardSchema<Written, Read>): Codec<Written, Read> {
  return {
    encode(value) {
      const expected = schema && validate(schema, value);
      const json = JSON.stringify(value) as string | undefined;
      if (json === undefined) throw new TypeError(`JSON cannot represent a value of type ${typeof value}`);
      const losses = lossesOf(value);
      const loss = schema === undefined ? losses[0] : firstUnrestored(losses, schema, { value, expected, json });
      if (loss !== undefined) throw lossError(loss);
      return utf8(json);
    },
    decode(bytes) {
      const value: unknown = JSON.parse(text(bytes));
      return schema === undefined ? (value as Read) : validate(schema, value);
    },
  };
}

/**
 * Returns a loss that a read of `json` does not undo. `expected` is the schema's output for `value`. The two outputs
 * are not simply compared, because a schema may fill in defaults that differ each time.
 */
function firstUnrestored(
  losses: readonly Loss[],
  schema: StandardSchema<unknown>,
  { value, expected, json }: { readonly value: unknown; readonly expected: unknown; readonly json: string },
): Loss | undefined {
  // Validate even without losses, because a schema can tell an undefined property from a missing one.
  const read = validateStored(schema, json);
  const inPlace = losses.find(({ path }) => !isDeepStrictEqual(partAt(read, path), partAt(expected, path)));
  if (inPlace !== undefined) return inPlace;
  // A part that the output lacks was either dropped, which is harmless, or moved.
  const absent = losses.find(({ path }) => partAt(expected, path) === undefined);
  return absent && differsAtFixedPart(read, expected, validate(schema, value)) ? absent : undefined;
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
  const where = path.length === 0 ? 'the value' : `'${visibleText(path.join('.'))}'`;
  return new TypeError(
    `${where} is ${what}, which would not survive being stored as JSON: convert it, or use a schema that restores it`,
  );
}

function validate<Read>(schema: StandardSchema<unknown, Read>, value: unknown): Read {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise) throw new TypeError('a schema must not be asynchronous');
  if (result.issues !== undefined) throw new InvalidValueError(result.issues);
  return result.value;
}
