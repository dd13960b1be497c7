/**
 * Field lookup tables for JSON conversion: by name for requests, by number for responses. They are compiled from the
 * generated descriptors, once for each message type.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { check } from '../../base/check.js';

const kindOfScalar: Partial<Record<ScalarType, ScalarKind>> = {
  [ScalarType.BOOL]: 'bool',
  [ScalarType.INT64]: 'int64',
  [ScalarType.UINT64]: 'uint64',
  [ScalarType.UINT32]: 'uint32',
  [ScalarType.STRING]: 'string',
  [ScalarType.BYTES]: 'bytes',
};

/** Protobuf's names, which also appear in error texts. etcd's messages use no other scalar types. */
type ScalarKind = 'bool' | 'int64' | 'uint64' | 'uint32' | 'string' | 'bytes';
export type FieldKind = ScalarKind | 'enum' | 'message';

const fieldsMax = 31;
const lengthDelimited: ReadonlySet<FieldKind> = new Set(['string', 'bytes', 'message']);

export class Field {
  readonly kind: FieldKind;
  readonly isList: boolean;
  /** The tag as it is encoded: field number times 8 plus wire type. */
  readonly tag: number;
  /** This field's bit in a bitmask of the message's fields. */
  readonly bit: number;
  /** `keysOnly`, as in error texts. */
  readonly jsonName: string;
  /** `"keys_only":`, as in responses. */
  readonly key: Bytes;
  /** True if the field is written even when its value is zero or empty. */
  readonly isExplicit: boolean;
  /** The full name of the oneof that the field belongs to; empty if there is none. */
  readonly oneof: string;
  /** The bit of the oneof's first field, which stands for the entire oneof. */
  readonly oneofBit: number;
  readonly #desc: DescField;
  #schema: MessageSchema | undefined;
  readonly #numbers = new Map<string, number>();
  /** Quoted names of an enum's values. */
  readonly #names = new Map<number, Bytes>();
  #cachedBigint = 0n;
  #cachedDigits: Bytes = noBytes;

  constructor(desc: DescField, index: number) {
    this.#desc = desc;
    this.kind = kindOf(desc);
    this.isList = desc.fieldKind === 'list';
    this.tag = desc.number * 8 + (lengthDelimited.has(this.kind) ? 2 : 0);
    this.bit = 1 << index;
    this.jsonName = desc.jsonName;
    this.key = utf8(`"${desc.name}":`);
    const { oneof } = desc;
    this.oneof = oneof === undefined ? '' : `${oneof.parent.typeName}.${oneof.name}`;
    this.isExplicit = this.isList || oneof !== undefined;
    this.oneofBit = oneof === undefined ? 0 : 1 << desc.parent.fields.indexOf(oneof.fields[0] as DescField);
    for (const { name, number } of desc.enum?.values ?? []) {
      this.#numbers.set(name, number);
      this.#names.set(number, utf8(`"${name}"`));
    }
  }

  /** The message type of the field. Compiled when it is first needed, because types may contain themselves. */
  get schema(): MessageSchema {
    check(this.#desc.message !== undefined, 'only messages have a shape');
    this.#schema ??= schemaOf(this.#desc.message);
    return this.#schema;
  }

  /** Formats a bigint in decimal. Caches the last result, because most are ids that repeat in every response. */
  digitsOf(value: bigint): Bytes {
    if (value !== this.#cachedBigint) {
      this.#cachedBigint = value;
      this.#cachedDigits = utf8(`${value}`);
    }
    return this.#cachedDigits;
  }

  /** The number of an enum value; undefined if the name is unknown. */
  numberOf(name: string): number | undefined {
    return this.#numbers.get(name);
  }

  /** The quoted name of an enum value; undefined if the number is unknown. */
  nameOf(number: number): Bytes | undefined {
    return this.#names.get(number);
  }
}

export class MessageSchema {
  /** Under both spellings: `keys_only` and `keysOnly`. */
  readonly byName = new Map<string, Field>();
  readonly byNumber: (Field | undefined)[] = [];
  /** The same names with their quotes, in the order of the fields. */
  readonly names: { readonly quoted: Bytes; readonly field: Field }[] = [];

  constructor({ fields, typeName }: DescMessage) {
    check(fields.length <= fieldsMax, `every field of ${typeName} has a bit`);
    for (const [index, desc] of fields.entries()) {
      const field = new Field(desc, index);
      this.byName.set(desc.name, field);
      this.byName.set(desc.jsonName, field);
      this.byNumber[desc.number] = field;
      for (const name of new Set([desc.name, desc.jsonName])) this.names.push({ quoted: utf8(`"${name}"`), field });
    }
  }
}

const compiled = new Map<DescMessage, MessageSchema>();

export function schemaOf(message: DescMessage): MessageSchema {
  const cached = compiled.get(message);
  if (cached !== undefined) return cached;
  const schema = new MessageSchema(message);
  compiled.set(message, schema);
  return schema;
}

function kindOf(desc: DescField): FieldKind {
  if (desc.message !== undefined) return 'message';
  if (desc.enum !== undefined) return 'enum';
  const kind = desc.scalar === undefined ? undefined : kindOfScalar[desc.scalar];
  check(kind !== undefined, `the type of ${desc} is known`);
  return kind;
}
