/** Converts messages to and from the JSON of the gateway at `/v3/`. */
import type { FieldKind, Init, Table } from '../../src/base/message-table';
import {
  AlarmType,
  CompareCompareResult,
  CompareCompareTarget,
  EventEventType,
  PermissionType,
  WriteInfoAuthor,
} from '../../src/gen/api';
import { fromBase64, toBase64 } from './bytes';

export type Json = { readonly [name: string]: unknown };

/** Converts a request to JSON. The gateway accepts the codec tables' field names unchanged. */
export function jsonOf<T>(table: Table<T>, message: Init<T>): Json {
  const values = message as Json;
  const own = (value: unknown, of: Table<unknown> | undefined): unknown => {
    if (Array.isArray(value)) return value.map((item) => own(item, of));
    if (value instanceof Uint8Array) return toBase64(value);
    if (typeof value === 'bigint') return String(value);
    return of === undefined || value === undefined ? value : jsonOf(of, value as Init<unknown>);
  };
  return Object.fromEntries(table.fields().map(([name, , , , of]) => [name, own(values[name], of)]));
}

/** Decodes the gateway's JSON, which uses snake_case names and omits zero values. */
export function messageIn<T>(table: Table<T>, json: Json): T {
  const values = new Map(Object.entries(json).map(([name, value]) => [camelCase(name), value]));
  const fields = table.fields().map(([name, , kind, label, of]) => {
    const value = values.get(name);
    const one = (item: unknown) => (of === undefined ? valueIn(kind, item) : messageIn(of, item as Json));
    if (label === 'list') return [name, ((value as readonly unknown[] | undefined) ?? []).map(one)];
    if (value === undefined && (label === 'optional' || of !== undefined)) return [name, undefined];
    return [name, one(value)];
  });
  return Object.fromEntries(fields) as T;
}

const camelCase = (name: string): string => name.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase());

/** The enums of responses and of the pages' own transactions, which the gateway writes by name. No name has two values. */
const enums: Readonly<Record<string, number>> = {
  ...AlarmType,
  ...CompareCompareResult,
  ...CompareCompareTarget,
  ...EventEventType,
  ...PermissionType,
  ...WriteInfoAuthor,
};

function enumValue(name: string): number {
  const value = enums[name];
  if (value === undefined) throw new Error(`unknown value ${name}`);
  return value;
}

function valueIn(kind: FieldKind, value: unknown): unknown {
  switch (kind) {
    case 'int':
    case 'count':
      return typeof value === 'string' && !/^-?\d+$/.test(value) ? enumValue(value) : Number(value ?? 0);
    case 'id':
    case 'uid':
      return BigInt(String(value ?? 0));
    case 'bytes':
      return fromBase64(String(value ?? ''));
    case 'bool':
      return value === true;
    default:
      return value ?? '';
  }
}
