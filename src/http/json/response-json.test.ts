// Proves: responses become the JSON that @bufbuild/protobuf writes, in whichever parts they arrive.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary, toJson } from '@bufbuild/protobuf';
import { concatBytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { RangeResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { randomMessage } from '../../server/fixtures/random-message.js';
import { schemaOf } from './message-schema.js';
import { gatewayPaths } from './paths.js';
import { ResponseJson } from './response-json.js';

const types = Object.values(gatewayPaths).map(({ output }) => output);
const json = new ResponseJson();

test('agrees with @bufbuild/protobuf, in any parts', () => {
  forSeeds(600, (random) => {
    const type = random.pick(types);
    const message = randomMessage(random, type);
    const bytes = toBinary(type, message);
    const written = [];
    json.begin(schemaOf(type), bytes.length);
    for (let at = 0; at < bytes.length;) {
      const end = at + 1 + random.below(random.oneIn(2) ? bytes.length - at : Math.min(8, bytes.length - at));
      json.add(bytes, at, end);
      if (random.oneIn(2)) written.push(json.take());
      at = end;
    }
    equal(json.done, true);
    written.push(json.take());
    deepEqual(JSON.parse(text(concatBytes(written))), toJson(type, message, { useProtoFieldName: true }));
  });
});

test('names are those of the protocol, and zeros are omitted', () => {
  const message = create(RangeResponseSchema, { kvs: [{ key: utf8('a'), modRevision: 2n, version: 0n }], count: 1n });
  const bytes = toBinary(RangeResponseSchema, message);
  json.begin(schemaOf(RangeResponseSchema), bytes.length);
  json.add(bytes, 0, bytes.length);
  equal(text(json.take()), '{"kvs":[{"key":"YQ==","mod_revision":"2"}],"count":"1"}');
});

test('an empty message', () => {
  json.begin(schemaOf(RangeResponseSchema), 0);
  equal(text(json.take()), '{}');
});
