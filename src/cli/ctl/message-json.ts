/** Converts messages to JSON as Go's `encoding/json` does: zero values are omitted, and bytes are base64-encoded. */

import type { Table } from '../../base/message-table.js';
import type { JsonOut } from '../../base/text/json.js';
import { StatusResponse } from '../../gen/api.js';

/** Fields that `proto/` spells in camel case. All others are in snake case there. */
const camelCaseFields = new Set(
  `peerURLs clientURLs isLearner memberID dbSize raftIndex raftAppliedIndex dbSizeInUse storageVersion dbSizeQuota
  downgradeInfo targetVersion permType authRevision`.split(/\s+/),
);

function protoName(table: Table<unknown>, name: string): string {
  const isCamelCase = camelCaseFields.has(name) || (table === StatusResponse && name === 'raftTerm');
  return isCamelCase || /^[A-Z]/.test(name) ? name : name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

export function messageJson<T>(table: Table<T>, message: T): { readonly [key: string]: JsonOut } {
  const values = message as Readonly<Record<string, unknown>>;
  const json: Record<string, JsonOut> = {};
  for (const { name, key, nested } of fieldsOf(table)) json[key] = valueJson(values[name], nested);
  return json;
}

interface JsonField {
  readonly name: string;
  readonly key: string;
  readonly nested: Table<unknown> | undefined;
}

const knownFields = new Map<Table<unknown>, readonly JsonField[]>();

function fieldsOf(table: Table<unknown>): readonly JsonField[] {
  let fields = knownFields.get(table);
  if (fields === undefined) {
    fields = table.fields().map(([name, , , , nested]) => ({ name, key: protoName(table, name), nested }));
    knownFields.set(table, fields);
  }
  return fields;
}

/** Converts a field's value. Returns undefined for a zero value, which is omitted. */
function valueJson(value: unknown, nested: Table<unknown> | undefined): JsonOut {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((item) => itemJson(item, nested));
  const isZero = value === 0 || value === 0n || value === false || value === '';
  if (value === undefined || isZero || (value instanceof Uint8Array && value.length === 0)) return undefined;
  return itemJson(value, nested);
}

function itemJson(value: unknown, nested: Table<unknown> | undefined): JsonOut {
  if (nested !== undefined) return messageJson(nested, value);
  return value instanceof Uint8Array ? base64(value) : (value as JsonOut);
}

export const base64 = ({ buffer, byteOffset, length }: Uint8Array): string =>
  Buffer.from(buffer, byteOffset, length).toString('base64');
