// Proves: with Zod, Valibot and ArkType, every read returns what was written, and only a harmful write throws.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { text, utf8 } from '../../base/bytes.js';
import { jsonCodec, type StandardSchema } from './codec.js';
import { Pair } from './pair.js';

type Fields = Record<string, unknown>;

function codecOf(schema: object) {
  const codec = jsonCodec(schema as StandardSchema<unknown, Fields>);
  const read = (json: string) => codec.decode(utf8(json));
  /** Without `readsValue`, `change` gets the stored JSON. */
  const update = (json: string, change: (old: Fields) => unknown, readsValue = true) => {
    const revisions = { version: 1, createRevision: 1, modRevision: 1, lease: 0n };
    const old = new Pair({ ...revisions, key: utf8('k'), value: utf8(json) }, codec, 0).forUpdate(codec, 'k');
    return JSON.parse(
      text(codec.encodeUpdate?.(change(readsValue ? old.value : old.json()), old.replaced) ?? utf8('')),
    );
  };
  return { write: (value: unknown) => text(codec.encode(value)), read, update };
}

const cents = (amount: number) => amount * 100;
const libraries = {
  Zod: {
    user: z.object({ name: z.string().trim(), id: z.string().default(randomUUID), note: z.string().optional() }),
    price: z.object({ amount: z.number().transform(cents), at: z.number().default(Date.now), note: z.string() }),
  },
  Valibot: {
    user: v.object({
      name: v.pipe(v.string(), v.trim()),
      id: v.optional(v.string(), () => randomUUID()),
      note: v.optional(v.string()),
    }),
    price: v.object({
      amount: v.pipe(v.number(), v.transform(cents)),
      at: v.optional(v.number(), Date.now),
      note: v.string(),
    }),
  },
  ArkType: {
    user: type({
      '+': 'delete',
      name: 'string.trim',
      id: type('string').default(() => randomUUID()),
      'note?': 'string',
    }),
    price: type({
      '+': 'delete',
      amount: type('number').pipe(cents),
      at: type('number').default(() => Date.now()),
      note: 'string',
    }),
  },
};

for (const [library, schemas] of Object.entries(libraries)) {
  const [users, prices] = [codecOf(schemas.user), codecOf(schemas.price)];

  test(`${library}: the output is stored, with its defaults and without stripped fields`, () => {
    const stored = users.write({ name: ' Ada ', password: 'plain' });
    deepEqual(JSON.parse(stored), users.read(stored));
    deepEqual(Object.keys(JSON.parse(stored)).sort(), ['id', 'name']);
    equal(users.write({ id: 'a', name: 'Ada' }), '{"id":"a","name":"Ada"}');
    equal(users.read('{"name":" Ada ","password":"plain"}').name, 'Ada');
  });

  test(`${library}: the input of a transform is stored with its defaults, unless a field is stripped`, () => {
    const { amount, at } = JSON.parse(prices.write({ amount: 5, note: '' }));
    deepEqual([amount, typeof at], [5, 'number']);
    throws(() => prices.write({ amount: 5, note: '', password: 'plain' }), /strips 'password'/);
  });

  test(`${library}: an update does not transform twice`, () => {
    const stored = '{"amount":5,"at":1,"note":"a"}';
    throws(() => prices.update(stored, (old) => ({ ...old, note: 'b' })), /transform 'amount' twice/);
    for (const amount of [5, 7]) {
      throws(() => prices.update(stored, (old) => ({ ...old, amount })), /old\.json\(\)/);
      equal(prices.update(stored, (old) => ({ ...old, amount }), false).amount, amount);
    }
    equal(prices.update(stored, () => ({ amount: 500, note: '' }), false).amount, 500);
  });

  test(`${library}: an update keeps unknown fields, but not those that it has removed`, () => {
    const updated = users.update('{"name":"a","id":"1","note":"x","role":"admin"}', ({ id }) => ({
      id,
      name: 'b',
      password: '',
    }));
    deepEqual(updated, { name: 'b', id: '1', role: 'admin' });
    equal(prices.update('{"amount":5,"note":"","tax":1}', (old) => ({ ...old, amount: 6 }), false).tax, 1);
  });
}

test('transforms that move, combine or convert fields are no reason to throw', () => {
  class Money {
    readonly #cents: number;
    constructor({ cents = 0 }) {
      this.#cents = cents;
    }
    get cents() {
      return this.#cents;
    }
  }
  const name = z.object({ first: z.string(), last: z.string() });
  const cases: [z.ZodType, unknown][] = [
    [name.transform(({ first, last }) => ({ name: first + last })), { first: 'a', last: 'b' }],
    [name.transform((data) => ({ data, greet: () => data.first })), { first: 'a', last: 'b' }],
    [z.object({ n: z.number(), unit: z.string() }).transform(({ n }) => ({ n: n * 2 })), { n: 1, unit: 'm' }],
    [z.object({ at: z.iso.datetime().transform((at) => new Date(at)) }), { at: '2020-01-01T00:00:00.000Z' }],
    [z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all))), { a: 1 }],
    [z.object({ cents: z.number().optional() }).transform((it) => new Money(it as { cents: number })), { cents: 5 }],
    [z.string().transform(BigInt), '5'],
    [z.any().transform((it) => it.tags.join()), { tags: ['a'] }],
  ];
  for (const [schema, value] of cases) deepEqual(JSON.parse(codecOf(schema).write(value)), value);
});

test('a value that each read would generate anew, or a field that the schema leaves out, throws', () => {
  const user = z.object({ name: z.string(), confirm: z.string() });
  const value = { name: 'a', confirm: 'a' };
  throws(() => codecOf(user.transform((it) => ({ ...it, id: randomUUID() }))).write(value), /generates a part/);
  throws(() => codecOf(user.transform(({ name }) => ({ name }))).write(value), /strips 'confirm'/);
  const lines = codecOf(z.array(z.object({ amount: z.number().transform(cents), id: z.string().default(randomUUID) })));
  throws(() => lines.write([{ amount: 1 }, { amount: 2, secret: '' }]), /strips '1.secret'/);
  const stored = lines.write([{ amount: 1 }, { amount: 2 }]);
  deepEqual(lines.read(stored), lines.read(stored));
  throws(() => lines.update(stored, (old) => Object.values(old).slice(1)), /transform '0.amount' twice/);
});

test('a derived field may change in an update', () => {
  const schema = z
    .object({ a: z.number(), n: z.string().transform(Number) })
    .transform((it) => ({ ...it, twice: 2 * it.a }));
  const { update, read } = codecOf(schema);
  equal(read(JSON.stringify(update('{"a":1,"n":"1"}', (old) => ({ ...old, a: 2, n: '1' })))).twice, 4);
});

test('unknown fields stay with their elements', () => {
  const { update } = codecOf(z.object({ items: z.array(z.object({ n: z.number() })) }));
  const stored = '{"items":[{"n":1,"x":1},{"n":2,"x":2}],"__proto__":7}';
  const after = (...numbers: number[]) => update(stored, () => ({ items: numbers.map((n) => ({ n })) }));
  deepEqual(after(0, 2).items, [{ n: 0 }, { n: 2, x: 2 }]);
  deepEqual(after(2).items, [{ n: 2, x: 2 }]);
  deepEqual(after(0, 2, 1).items, [{ n: 0 }, { n: 2, x: 2 }, { n: 1, x: 1 }]);
  ok(Object.hasOwn(after(), '__proto__'));
});
