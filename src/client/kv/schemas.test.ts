// Proves: with Zod, Valibot and ArkType, updates and comparisons give no wrong result, whichever values coincide.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { startTestedClient } from '../../host/fixtures/member.js';
import { jsonCodec, type StandardSchema } from '../index.js';

const { etcd } = await startTestedClient();

type Member = { name: string; score?: number; prefs?: object };
type Team = { members: Member[]; owner?: Member };
type Price = { price: number };

async function stored<Value>(schema: object, record: unknown) {
  const prefix = `${randomUUID()}/`;
  const raw = etcd.collection<unknown>(prefix);
  const typed = etcd.collection(prefix, schema as StandardSchema<Value>);
  await raw.put('k', record);
  const json = async () => (await raw.get('k'))?.value;
  return { raw, typed, json };
}

/** Returns what `update` stores, after checking that `stm` stores the same. */
async function updated<Value>(schema: object, record: unknown, change: (old: Value) => Value) {
  const [first, second] = [await stored<Value>(schema, record), await stored<Value>(schema, record)];
  await first.typed.update('k', (old) => old && change(old.value));
  const ref = second.typed.at('k');
  await etcd.stm(async (stm) => stm.put(ref, change((await stm.get(ref)) as Value)));
  deepEqual(await second.json(), await first.json());
  return first.json();
}

const codecOf = (schema: object) => jsonCodec(schema as StandardSchema<unknown>);
const cents = (euros: number) => euros * 100;
const zodMember = z.object({
  name: z.string().toLowerCase(),
  score: z.number().optional(),
  prefs: z.object({}).optional(),
});
const valibotMember = v.object({ name: v.string(), score: v.optional(v.number()), prefs: v.optional(v.object({})) });
const arkMember = type({ name: 'string', 'score?': 'number', 'prefs?': { 'theme?': 'string' } });
const libraries = {
  Zod: {
    team: z.object({ members: z.array(zodMember), owner: zodMember.optional() }),
    price: z.object({ price: z.number().transform(cents) }),
    clock: z.object({ at: z.date().default(() => new Date()) }),
    map: z.record(z.string(), z.object({ price: z.number().transform(cents), id: z.string().default(randomUUID) })),
  },
  Valibot: {
    team: v.object({ members: v.array(valibotMember), owner: v.optional(valibotMember) }),
    price: v.object({ price: v.pipe(v.number(), v.transform(cents)) }),
    clock: v.object({ at: v.optional(v.date(), () => new Date()) }),
    map: v.record(
      v.string(),
      v.object({ price: v.pipe(v.number(), v.transform(cents)), id: v.optional(v.string(), () => randomUUID()) }),
    ),
  },
  ArkType: {
    team: type({ members: arkMember.array(), 'owner?': arkMember }).onDeepUndeclaredKey('delete'),
    price: type({ '+': 'delete', price: type('number').pipe(cents) }),
    clock: type({ at: ['Date', '=', () => new Date()] }),
    map: type({
      '[string]': { '+': 'delete', price: type('number').pipe(cents), id: type('string').default(() => randomUUID()) },
    }),
  },
};

const [ada, bob, eve] = [{ name: 'ada', score: 2, iban: 'A' }, { name: 'bob', score: 1, iban: 'B' }, { name: 'eve' }];

for (const [library, { team, price, clock, map }] of Object.entries(libraries)) {
  test(`${library}: unknown fields travel with their object`, async () => {
    const check = async (change: (members: Member[]) => Member[], members: object[]) =>
      deepEqual(await updated<Team>(team, { members: [ada, bob] }, (old) => ({ members: change(old.members) })), {
        members,
      });
    await check((all) => [...all.slice(1), eve], [bob, eve]);
    await check(
      (all) => all.map((it) => ({ ...it, score: 9 })).reverse(),
      [
        { ...bob, score: 9 },
        { ...ada, score: 9 },
      ],
    );
    await check((all) => [Object.assign(all[0] ?? eve, { score: 3 }), eve], [{ ...ada, score: 3 }, eve]);
    await check((all) => structuredClone(all).reverse(), [bob, ada]);
    await check((all) => [...all, { ...eve, iban: 'A' } as Member], [ada, bob, eve]);
    const owned = { members: [], owner: { ...ada, prefs: { secret: 1 } } };
    const replacement = { members: [], owner: { ...eve, prefs: {} } };
    deepEqual(await updated<Team>(team, owned, () => replacement), replacement);
  });

  test(`${library}: an update that has read a transformed value throws, and one from the stored input works`, async () => {
    for (const euros of [0, 1, 5]) {
      const { typed, raw, json } = await stored<Price>(price, { price: euros, password: 'plain' });
      const ref = typed.at('k');
      await rejects(
        typed.update('k', (old) => old && { price: old.value.price + 100 }),
        /'price' twice.*old\.json/,
      );
      await rejects(
        etcd.stm(async (stm) => stm.put(ref, { price: ((await stm.get(ref))?.price ?? 0) + 1 })),
        /twice/,
      );
      const pair = await typed.get('k');
      ok(pair);
      await rejects(typed.replace(pair, { price: pair.value.price + 1 }), /twice/);
      await typed.update('k', (old) => old && { ...old.json<Price>(), price: old.json<Price>().price + 99 });
      await etcd.stm(async (stm) => {
        const input = (await stm.get(raw.at('k'))) as Price;
        stm.put(ref, { ...input, price: input.price + 1 });
      });
      deepEqual(await json(), { price: euros + 100, password: 'plain' });
    }
  });

  test(`${library}: a clock default that cannot be stored is rejected every time`, () => {
    for (let round = 0; round < 30; round++) throws(() => codecOf(clock).encode({}), /generates a part/);
  });

  test(`${library}: a large map takes few runs of the schema, and is checked to its end`, () => {
    let runs = 0;
    const validate = (value: unknown) => {
      runs++;
      return (map as StandardSchema)['~standard'].validate(value);
    };
    const codec = codecOf({ '~standard': { validate } });
    const prices = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`sku${at}`, { price: at + 1 }]));
    const bytes = codec.encode(prices);
    ok(runs <= 6, `${runs} runs`);
    deepEqual(codec.decode(bytes), codec.decode(bytes));
    throws(() => codec.encode({ ...prices, last: { price: 1, password: '' } }), /strips 'last.password'/);
  });
}

test('a stripped field is found among many that the schema converts or derives', () => {
  let runs = 0;
  const entry = z.object({ euros: z.number(), on: z.boolean().default(true) });
  const converted = entry.transform(({ euros, on }) => ({ cents: cents(euros), on }));
  const { encode } = codecOf(
    z.preprocess((value) => (runs++ < 0 ? undefined : value), z.record(z.string(), converted)),
  );
  const prices = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`sku${at}`, { euros: at }]));
  deepEqual(JSON.parse(new TextDecoder().decode(encode(prices))).sku299, { euros: 299, on: true });
  ok(runs <= 10, `${runs} runs`);
  throws(() => encode({ ...prices, last: { euros: 1, password: '' } }), /strips 'last.password'/);
});

test('unknown fields stay with their object if the schema freezes or sorts, or if objects are equal', async () => {
  const byName = (all: Member[]) => all.toSorted((a, b) => a.name.localeCompare(b.name));
  const scored = (all: Member[]) => all.map((it) => ({ ...it, score: 0 }));
  const sorted = z.array(zodMember.readonly()).transform((all) => byName(all as Member[]));
  deepEqual(await updated(sorted, [bob, ada], scored), scored([ada, bob]));
  deepEqual(await updated<Member[]>(sorted, [bob], (all) => [...all, { name: 'Ada' }]), [{ name: 'ada' }, bob]);
  const twins = [ada, { ...ada, iban: 'C' }];
  deepEqual(await updated<Member[]>(z.array(zodMember), twins, (all) => all.slice(1)), twins.slice(1));
  deepEqual(await updated<Member[]>(z.array(zodMember), twins, (all) => structuredClone(all)), twins);
  deepEqual(await updated<Member[]>(z.array(zodMember), twins, () => [{ name: 'ada', score: 2 }]), [
    { name: 'ada', score: 2 },
  ]);
});

test('replace keeps the unknown fields of unchanged objects, and no other key gets any', async () => {
  const owner = { ...ada, prefs: { secret: 1 } };
  const { typed, raw, json } = await stored<Team>(libraries.Zod.team, { members: [ada, bob], owner, tier: 1 });
  const old = await typed.get('k');
  ok(old);
  await typed.replace(old, { members: [...old.value.members.slice(1), eve], owner: { ...old.value.owner, ...eve } });
  deepEqual(await json(), { members: [bob, eve], owner: { ...eve, score: 2, prefs: owner.prefs }, tier: 1 });
  await raw.put('other', { members: [], tier: 2 });
  await etcd.stm(async (stm) => {
    await stm.get(typed.at('other'));
    stm.put(typed.at('other'), { members: (await stm.get(typed.at('k')))?.members ?? [] });
  });
  deepEqual((await raw.get('other'))?.value, { members: [{ name: 'bob', score: 1 }, eve], tier: 2 });
});

test('whether a transform is unsafe does not depend on the data', async () => {
  const euros = z.object({ price: z.int().transform((price) => price / 100) });
  for (const price of [500, 550])
    await rejects(
      updated<Price>(euros, { price }, (old) => ({ price: old.price * 2 })),
      /twice/,
    );
  const cart = await stored<Price[]>(z.array(libraries.Zod.price), [{ price: 5, tax: 1 }]);
  await cart.typed.update('k', (old) => old && [...old.json<Price[]>(), { price: 500 }]);
  deepEqual(await cart.json(), [{ price: 5, tax: 1 }, { price: 500 }]);
  const at = z.iso.date().transform((day) => new Date(day));
  const safe = z.object({ name: z.string().trim(), n: z.number().transform(Math.round), at });
  const next = { name: ' b ', n: 2.2, at: '2021-01-01' };
  deepEqual(await updated(safe, { name: ' a ', n: 1.2, at: '2020-01-01' }, () => next), next);
});

test('a record that an index has found can be replaced from its stored input', async () => {
  const indexes = { price: { by: ({ price }: Price) => price } };
  const prices = etcd.collection('indexed/', libraries.Zod.price, { indexes });
  await prices.put('k', { price: 5 });
  await rejects(
    prices.update('k', (old) => old && { price: old.value.price + 1 }),
    /twice/,
  );
  const [found] = await prices.find('price', 500);
  ok(found && (await prices.replace(found, { price: found.json<Price>().price + 1 })));
  equal((await prices.find('price', 600)).length, 1);
});

test('a clock is stored or rejected, and constant and derived fields are accepted', () => {
  const today = () => new Date().toISOString().slice(0, 10);
  const stamped = z.object({}).transform((it) => ({ ...it, at: Date.now() }));
  const rejected = [stamped, z.object({ at: z.date().default(() => new Date(today())) })];
  const storable = [
    z
      .number()
      .default(() => Date.now())
      .transform((ms) => new Date(ms)),
    z
      .int()
      .default(() => Math.floor(Date.now() / 1000))
      .transform((seconds) => new Date(seconds * 1000)),
    z.iso
      .date()
      .default(today)
      .transform((day) => new Date(day)),
    z.coerce.date().default(() => new Date()),
  ].map((at) => z.object({ at }));
  const accepted = [
    z.object({ at: z.date().default(new Date()) }),
    z.object({ at: z.date().default(() => new Date(0)) }),
    z.object({ at: z.number().default(5).transform(cents) }),
    z.object({ ms: z.number() }).transform(({ ms }) => ({ ms, at: new Date(ms), n: 1n })),
  ];
  for (let round = 0; round < 20; round++) {
    for (const schema of rejected) throws(() => codecOf(schema).encode({}), /generates a part/);
    for (const schema of storable) ok(new TextDecoder().decode(codecOf(schema).encode({})).includes('"at"'));
    for (const schema of accepted) codecOf(schema).encode(schema === accepted.at(-1) ? { ms: Date.now() } : {});
  }
});

test('a comparison throws if a record may hold its value in another form, or with unknown fields', async () => {
  const ref = (await stored<object>(z.object({ state: z.string() }), { state: 'paid', old: 1 })).typed.at('k');
  throws(() => ref.value.equals({ state: 'paid' }), /modRevision/);
  throws(() => ref.value.notEquals({ state: 'paid' }), /modRevision/);
  const name = (await stored<string>(z.string().trim(), 'ada')).typed.at('k');
  throws(() => name.value.equals(' ada'), /modRevision/);
  ok((await etcd.txn().if(name.value.equals('ada')).commit()).succeeded);
});

test("a new owner gets none of the old one's unknown fields, however it is written", async () => {
  const schema = z.object({
    owner: z.object({ user: z.object({ name: z.string() }), access: z.object({ read: z.boolean() }) }),
  });
  const record = { owner: { user: { name: 'ada' }, access: { read: true, admin: true } } };
  const owner = () => ({ user: { name: 'eve' }, access: { read: true } });
  for (const change of [(old: object) => Object.assign(old, { owner: owner() }), () => ({ owner: owner() })])
    deepEqual(await updated<object>(schema, record, change), { owner: owner() });
});

test('an element that is moved in the stored JSON keeps its unknown fields', async () => {
  const list = z.array(z.object({ id: z.number() }));
  const todo = [{ id: 1, note: 'a' }];
  const { typed, json } = await stored<object>(z.object({ todo: list, done: list }), { todo, done: [] });
  await typed.update('k', (old) => ({ todo: [], done: Object(old?.json()).todo }));
  deepEqual(await json(), { todo: [], done: todo });
});

test('a clock in one field is noticed after another field has passed the check', () => {
  const schema = z
    .object({ name: z.string().trim(), closed: z.boolean(), at: z.number() })
    .transform((it) => ({ ...it, at: it.closed ? Date.now() : it.at }));
  const codec = codecOf(schema);
  codec.encode({ name: ' a', closed: false, at: 0 });
  for (let round = 0; round < 20; round++)
    throws(() => codec.encode({ name: 'a', closed: true, at: 0 }), /generates a part/);
});
