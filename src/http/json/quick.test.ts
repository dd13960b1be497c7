// Proves: the fast ways through the gateway change no request and no response. Whatever they convert, the careful ways
// convert to the same bytes, also if the request is broken in any place. They take the requests that clients send all day.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { toBinary, toJson } from '@bufbuild/protobuf';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import { randomMessage } from '../../server/fixtures/random-message.js';
import { JsonScanner, skipSpaces } from './json-scanner.js';
import { type MessageSchema, schemaOf } from './message-schema.js';
import { gatewayPaths } from './paths.js';
import { RequestJson } from './request-json.js';
import { ResponseJson } from './response-json.js';

const scanner = new JsonScanner();
const careful = new RequestJson();
const quick = new RequestJson();
const methods = Object.values(gatewayPaths);

/** The message, or undefined if the request is refused. */
function convertCarefully(shape: MessageSchema, json: Bytes): Bytes | undefined {
  scanner.reset();
  const end = scanner.scan(json, 0, json.length);
  if (end === undefined || !careful.convert(shape, json, skipSpaces(json, 0), end)) return undefined;
  return careful.out.copy();
}

/** The message, or undefined if this request needs the careful way. */
function convertQuickly(shape: MessageSchema, json: Bytes): Bytes | undefined {
  return quick.quick(shape, json, 0, json.length) ? quick.out.copy() : undefined;
}

const pieces = [
  '"',
  '{',
  '}',
  '[',
  ']',
  ',',
  ':',
  '\\',
  '\\"',
  '=',
  '-',
  '0',
  '.5',
  'e1',
  ' ',
  '\n',
  'null',
  'true',
  'é',
];

/** Replaces a few places with what may matter there. */
function damaged(random: Random, json: string): string {
  let broken = json;
  for (let left = random.below(4); left > 0; left--) {
    const at = random.below(broken.length + 1);
    broken = broken.slice(0, at) + random.pick([...pieces, '']) + broken.slice(at + random.below(3));
  }
  return random.oneIn(10) ? broken.slice(0, random.below(broken.length)) : broken;
}

test('what is converted quickly is converted carefully to the same bytes', () => {
  let quicklyConverted = 0;
  forSeeds(4000, (random) => {
    const { input } = random.pick(methods);
    const message = toJson(input, randomMessage(random, input), {
      useProtoFieldName: random.oneIn(2),
      enumAsInteger: random.oneIn(2),
    });
    const json = damaged(random, JSON.stringify(message, null, random.below(3)));
    const found = convertQuickly(schemaOf(input), utf8(json));
    if (found === undefined) return;
    quicklyConverted++;
    deepEqual(found, convertCarefully(schemaOf(input), utf8(json)), json);
  });
  equal(quicklyConverted > 1000, true, `${quicklyConverted}`);
});

const ordinary: readonly [string, string][] = [
  ['/v3/kv/put', '{"key":"Zm9v","value":"YmFy"}'],
  ['/v3/kv/put', '{"key": "Zm9v", "value": "YmFyYQ==", "lease": "7587881635270443781", "prev_kv": true}'],
  ['/v3/kv/range', '{"key":"Zm9v","range_end":"Zm9w","limit":100,"sort_order":"DESCEND","serializable":false}\n'],
  ['/v3/kv/deleterange', '{ "key" : "" }'],
  ['/v3/lease/grant', '{"TTL":60,"ID":0}'],
  [
    '/v3/kv/txn',
    `{"compare":[{"createRevision":"0","target":"CREATE","key":"Zm9v"}],
      "success":[{"requestPut":{"key":"Zm9v","value":"YmFy"}}],"failure":[]}`,
  ],
];

test('ordinary requests are converted quickly', () => {
  for (const [path, json] of ordinary) {
    const shape = schemaOf((gatewayPaths[path] as (typeof methods)[number]).input);
    const found = convertQuickly(shape, utf8(json));
    equal(found !== undefined, true, json);
    deepEqual(found, convertCarefully(shape, utf8(json)));
  }
});

test('a response has the same text in one piece and in parts', () => {
  const json = new ResponseJson();
  forSeeds(1000, (random) => {
    const { output } = random.pick(methods);
    const bytes = toBinary(output, randomMessage(random, output));
    json.begin(schemaOf(output), bytes.length);
    json.add(bytes, 0, bytes.length);
    const expected = text(json.take());
    json.convert(schemaOf(output), bytes, 0, bytes.length);
    equal(text(json.take()), expected);
  });
});
