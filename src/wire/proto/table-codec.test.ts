// Proves: every message of etcd's API is encoded and decoded by its table like by the generated codecs, at any value.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { type DescField, fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Table } from '../../base/message-table.js';
import * as api from '../../gen/api.js';
import { file_authpb_auth } from '../../gen/authpb/auth_pb.js';
import { file_etcdserverpb_rpc } from '../../gen/etcdserverpb/rpc_pb.js';
import { file_mvccpb_kv } from '../../gen/mvccpb/kv_pb.js';
import { file_quoratepb_history } from '../../gen/quoratepb/history_pb.js';
import { file_quoratepb_indexes } from '../../gen/quoratepb/indexes_pb.js';
import { randomMessage } from '../../server/fixtures/random-message.js';
import { decode, encode, Undecodable } from './table-codec.js';

const isTable = (value: unknown): value is Table<unknown> =>
  typeof value === 'object' && value !== null && 'fields' in value;
const tables = new Map(Object.entries<unknown>(api).filter(([, value]) => isTable(value)));
const types = [
  file_mvccpb_kv,
  file_authpb_auth,
  file_etcdserverpb_rpc,
  file_quoratepb_history,
  file_quoratepb_indexes,
].flatMap((file) => file.messages);

/** A number where the field is one that a number holds, as far as the table says so. */
function plainValue(field: DescField, value: unknown, exact: unknown): unknown {
  if (field.message) return plain(value as Message, field, exact);
  return typeof exact === 'number' && typeof value === 'bigint' ? clamped(value) : value;
}

const clamped = (value: bigint) => Math.max(Math.min(Number(value), Number.MAX_SAFE_INTEGER), Number.MIN_SAFE_INTEGER);

/** The generated codec's message in the shape of `decoded`. */
function plain(message: Message, { message: type }: Pick<DescField, 'message'>, decoded: unknown): unknown {
  ok(type);
  const of = reflect(type, message);
  const like = decoded as Record<string, unknown>;
  return Object.fromEntries(
    type.fields.map((field) => {
      const exact = like[field.localName];
      if (field.fieldKind === 'list') {
        const items = [...of.get(field)].map((item, at) =>
          plainValue(field, field.message ? (item as { message: Message }).message : item, (exact as unknown[])[at]),
        );
        return [field.localName, items];
      }
      const isAbsent = (field.message !== undefined || field.oneof !== undefined) && !of.isSet(field);
      if (isAbsent) return [field.localName, undefined];
      const value = of.get(field);
      return [
        field.localName,
        plainValue(field, field.message ? (value as { message: Message }).message : value, exact),
      ];
    }),
  );
}

test('numbers that are no 64-bit integers are refused by the name of their field', () => {
  for (const limit of [1.5, Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.MAX_VALUE])
    throws(() => encode(api.RangeRequest, { limit }), /^TypeError: limit must be a whole number, not/);
  const limit = Number.MAX_SAFE_INTEGER;
  equal(decode(api.RangeRequest, encode(api.RangeRequest, { limit })).limit, limit);
  // Tools pass on what is too great for etcd, so that it can say so.
  ok(encode(api.LeaseGrantRequest, { TTL: Number(2n ** 63n - 1n) }).length > 0);
});

test('every message of the API has a table', () => {
  equal(tables.size, types.length);
});

test('random messages are decoded like by the generated codecs', () => {
  forSeeds(40, (random) => {
    for (const type of types) {
      const message = randomMessage(random, type);
      const bytes = toBinary(type, message);
      const decoded = decode(tables.get(type.name) as Table<unknown>, bytes);
      deepEqual(decoded, plain(fromBinary(type, bytes), { message: type } as DescField, decoded), type.typeName);
    }
  });
});

test('the generated codecs decode what a table encodes', () => {
  forSeeds(40, (random) => {
    for (const type of types) {
      const bytes = toBinary(type, randomMessage(random, type));
      const table = tables.get(type.name) as Table<unknown>;
      const decoded = decode(table, bytes);
      const again = encode(table, decoded as object);
      deepEqual(decode(table, again), decoded);
      deepEqual(decode(table, toBinary(type, fromBinary(type, again))), decoded, type.typeName);
    }
  });
});

test('what is absent from a request has its zero value', () => {
  deepEqual(encode(api.PutRequest, {}), new Uint8Array(0));
  equal(decode(api.PutRequest, encode(api.PutRequest, { lease: -1n })).lease, -1n);
  // The members of a union are sent even if they are zero.
  equal(decode(api.Compare, encode(api.Compare, { version: 0 })).version, 0);
  equal(decode(api.Compare, encode(api.Compare, {})).version, undefined);
});

test('a truncated message is an error that names the cause', () => {
  const bytes = encode(api.PutRequest, { key: new Uint8Array(9) });
  throws(() => decode(api.PutRequest, bytes.subarray(0, 5)), Undecodable);
  throws(() => decode(api.PutRequest, bytes.subarray(0, 5)), /invalid wire-format data/);
});
