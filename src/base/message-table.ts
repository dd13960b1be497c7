/** Types of the tables (descriptors) of protobuf messages. `gen/api.ts` has a table for each client message. */

/**
 * `int` (signed) and `count` (unsigned) are numbers: revisions, sizes, enums. `id` (signed) and `uid` (unsigned) are random
 * 64-bit numbers, which only a bigint can hold.
 */
export type FieldKind = 'int' | 'count' | 'id' | 'uid' | 'bool' | 'string' | 'bytes' | 'message';

/** An absent `plain` field has its type's zero value. An absent `optional` field is undefined. */
export type FieldLabel = 'plain' | 'optional' | 'list';

export type FieldRow = readonly [
  name: string,
  number: number,
  kind: FieldKind,
  label: FieldLabel,
  // biome-ignore lint/suspicious/noExplicitAny: the table of the field's type, whatever that is.
  of?: Table<any>,
];

type UnnumberedRow = readonly [name: string, kind: FieldKind, label?: FieldLabel, of?: FieldRow[4]];

/** Numbers fields from 1, and makes them `plain` by default. This keeps the tables in a client's bundle small. */
export const numbered = (rows: readonly UnnumberedRow[]): FieldRow[] =>
  rows.map(([name, kind, label = 'plain', of], at) =>
    of ? [name, at + 1, kind, label, of] : [name, at + 1, kind, label],
  );

/** `T` is the type of the decoded message. */
export interface Table<T> {
  /** A function, because messages contain each other. */
  readonly fields: () => readonly FieldRow[];
  /** Makes a message from the values of its fields, in their order. This is faster than setting them by name. */
  readonly create?: (values: readonly unknown[]) => object;
  /** Never set. It ties the table to its type. */
  readonly type?: T;
}

/** A message to send. Omitted fields have their zero value. */
export type Init<T> = T extends Uint8Array | string | number | bigint | boolean | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : { readonly [Name in keyof T]?: Init<T[Name]> | undefined };

/** A method of a gRPC service. */
export interface Method<Request, Response> {
  readonly path: string;
  readonly request: Table<Request>;
  readonly response: Table<Response>;
}
