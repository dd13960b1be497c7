// Proves: every request in JSON becomes the message that @bufbuild/protobuf reads from it, whichever names it uses.
// Hostile requests are refused with Go's texts, or are harmless.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { type DescMessage, equals, fromBinary, fromJson, type JsonValue, toJson } from '@bufbuild/protobuf';
import { utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { PutRequestSchema, RangeRequestSchema, TxnRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { randomMessage } from '../../server/fixtures/random-message.js';
import { schemaOf } from './message-schema.js';
import { gatewayPaths } from './paths.js';
import { RequestJson } from './request-json.js';

const converter = new RequestJson();

/** Returns the message, or the text of the refusal. */
function convert<Type extends DescMessage>(type: Type, json: string) {
  const bytes = utf8(json);
  if (!converter.convert(schemaOf(type), bytes, 0, bytes.length)) return converter.error;
  return fromBinary(type, converter.out.copy());
}

const types = Object.values(gatewayPaths).map(({ input }) => input);

test('agrees with @bufbuild/protobuf', () => {
  forSeeds(600, (random) => {
    const type = random.pick(types);
    const message = randomMessage(random, type);
    const json = toJson(type, message, { useProtoFieldName: random.oneIn(2), enumAsInteger: random.oneIn(2) });
    const found = convert(type, JSON.stringify(json, null, random.below(3)));
    if (typeof found === 'string') throw new Error(`${found}: ${JSON.stringify(json)}`);
    equal(equals(type, found, message), true, JSON.stringify(json));
  });
});

test('64-bit integers are numbers or strings', () => {
  for (const json of ['{"revision":"9007199254740993"}', '{"revision":9007199254740993}'])
    equal((convert(RangeRequestSchema, json) as { revision: bigint }).revision, 9007199254740993n);
});

const harmless: readonly [string, JsonValue][] = [
  ['{"__proto__":{"key":"YQ=="}}', {}],
  ['{"constructor":null,"toString":[],"hasOwnProperty":{}}', {}],
  ['{"unknown":{"a":[1,{"b":"}"}]},"key":"YQ=="}', { key: 'YQ==' }],
  ['{"key":null,"lease":null}', {}],
  ['{"k\\u0065y":"YQ=="}', { key: 'YQ==' }],
  [`{"${'k'.repeat(100_000)}":1}`, {}],
];

test('unknown names, and names of Object, are ignored', () => {
  for (const [json, plain] of harmless)
    deepEqual(convert(PutRequestSchema, json), fromJson(PutRequestSchema, plain), json.slice(0, 60));
  equal(({} as { key?: unknown }).key, undefined);
});

test('refusals have the texts of Go', () => {
  const cases: readonly [string, string][] = [
    ['{"key":"!!!"}', 'proto: (line 1:8): invalid value for bytes field key: "!!!"'],
    ['{\n "lease":1.5}', 'proto: (line 2:10): invalid value for int64 field lease: 1.5'],
    ['{"lease":9223372036854775808}', 'proto: (line 1:10): invalid value for int64 field lease: 9223372036854775808'],
    ['{"prev_kv":"true"}', 'proto: (line 1:12): invalid value for bool field prevKv: "true"'],
    ['{"prevKv":true,"prev_kv":true}', 'proto: (line 1:16): duplicate field "prev_kv"'],
    ['[]', 'proto: syntax error (line 1:1): unexpected token ['],
    ['{"\\ud800":1}', 'proto: unexpected EOF'],
    ['{"\\ud800":12345}', 'proto: syntax error (line 1:2): invalid escape code "\\":1234" in string'],
  ];
  for (const [json, error] of cases) equal(convert(PutRequestSchema, json), error, json);
});

test('a oneof is set once', () => {
  const both = '{"success":[{"requestRange":{},"request_put":{}}]}';
  match(String(convert(TxnRequestSchema, both)), /oneof etcdserverpb.RequestOp.request is already set$/);
});

test('transactions may be nested thousands of levels deep', () => {
  const levels = 3000;
  const json = `${'{"success":[{"requestTxn":'.repeat(levels)}{}${'}]}'.repeat(levels)}`;
  const bytes = utf8(json);
  equal(converter.convert(schemaOf(TxnRequestSchema), bytes, 0, bytes.length), true, converter.error);
});

test('a large request leaves no large buffer behind', () => {
  convert(PutRequestSchema, `{"value":"${'QUFB'.repeat(1 << 20)}"}`);
  convert(PutRequestSchema, '{}');
  equal(converter.out.bytes.length < 1 << 20, true);
});
