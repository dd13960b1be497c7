// Proves: a value is written only if a read would return it, with or without a schema.
import { deepEqual, doesNotThrow, throws } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { schemaOf } from '../fixtures/schema.js';
import { InvalidValueError, jsonCodec } from './codec.js';

class Account {
  #balance = 5;
  get balance() {
    return this.#balance;
  }
}

test('without a schema, whatever JSON would change is rejected, wherever it is', () => {
  const { encode } = jsonCodec();
  const objects = [new Map([[1, 2]]), new Set([1]), new Date(0), /a/, new Error('a'), Uint8Array.of(1), new Account()];
  for (const lossy of [...objects, Promise.resolve(1), { toJSON: () => 1 }, Number.NaN, 1 / 0, () => 1, Symbol(), 1n]) {
    throws(() => encode(lossy), TypeError);
    throws(() => encode({ a: [1, { b: lossy }] }), TypeError);
  }
  throws(() => encode({ tags: [new Set()] }), /'tags\.0' is an instance of Set, which would not survive/);
  throws(() => encode([undefined]), /'0' is undefined/);
});

test('plain data is accepted', () => {
  class Point {
    x = 1;
  }
  const values = [null, { a: undefined }, new Point(), Object.create(null), runInNewContext('({ a: [{}] })')];
  for (const value of values) doesNotThrow(() => jsonCodec().encode(value));
});

test('a value that its schema restores or drops is accepted', () => {
  const codec = jsonCodec(
    schemaOf(({ at, id = randomUUID() }: { at: Date; id?: string }) => ({ at: new Date(at), id })),
  );
  const value = { at: new Date(7), unlisted: new Map() };
  deepEqual(codec.decode(codec.encode(value)).at, new Date(7));
});

test('a value that its schema accepts but does not restore is rejected', () => {
  const { encode } = jsonCodec(schemaOf((value) => (value instanceof Date ? value : undefined)));
  throws(() => encode(new Date(7)), InvalidValueError);
  throws(() => encode(new Date(7)), /once stored as JSON/);
  throws(() => jsonCodec(schemaOf((value) => value)).encode({ any: new Map() }), /'any' is an instance of Map/);
});

test('an undefined property is rejected if the schema requires it', () => {
  const { encode } = jsonCodec(schemaOf((value: object) => ('payload' in value ? value : undefined)));
  throws(() => encode({ payload: undefined }), /once stored as JSON/);
  doesNotThrow(() => encode({ payload: 1, optional: undefined }));
});

test('a loss is found wherever the schema moves it', () => {
  type Tagged = { readonly tags: Set<string> };
  const moves = [(data: Tagged) => ({ data }), ({ tags }: Tagged) => [tags], ({ tags }: Tagged) => ({ n: tags.size })];
  for (const move of moves)
    throws(() => jsonCodec(schemaOf<Tagged, object>(move)).encode({ tags: new Set(['a']) }), /'tags' is an instance/);
  const restore = (value: { at: Date; note: undefined }) => ({ data: { ...value, at: new Date(value.at) } });
  doesNotThrow(() => jsonCodec(schemaOf(restore)).encode({ at: new Date(7), note: undefined }));
});
