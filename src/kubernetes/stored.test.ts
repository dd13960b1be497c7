// Proves: each encoding is read, a Secret's data is in nothing that is shown, and no bytes make the decoder throw.
// `tests/e2e/kubernetes/objects.test.js` compares whole objects with what a real kube-apiserver says of them.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { concatBytes, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { decodeCbor } from './cbor.js';
import { changedFields, readStored, type StoredObject, shownFields } from './stored.js';
import { jsonOf, MalformedError } from './tree.js';

const varint = (value: bigint): number[] =>
  value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];

function field(number: number, ...content: readonly (Uint8Array | string | bigint)[]): Uint8Array {
  const [first] = content;
  if (typeof first === 'bigint')
    return Uint8Array.from([...varint(BigInt(number * 8)), ...varint(BigInt.asUintN(64, first))]);
  const body = concatBytes(content.map((part) => (typeof part === 'object' ? part : utf8(String(part)))));
  return concatBytes([Uint8Array.from([...varint(BigInt(number * 8 + 2)), ...varint(BigInt(body.length))]), body]);
}

const pair = (number: number, name: string, value: string) => field(number, field(1, name), field(2, value));
const envelope = (apiVersion: string, kind: string, ...fields: Uint8Array[]) =>
  concatBytes([utf8('k8s\0'), field(1, field(1, apiVersion), field(2, kind)), field(2, ...fields)]);
const metadata = (...more: Uint8Array[]) => field(1, field(1, 'web'), field(2, ''), field(3, 'shop'), ...more);

function objectIn(value: Uint8Array): StoredObject {
  const found = readStored('any', value);
  ok(found?.state === 'object', found?.state);
  return found;
}

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';
const secret = (password: string) =>
  envelope(
    'v1',
    'Secret',
    metadata(pair(12, lastApplied, password)),
    pair(2, 'password', password),
    field(99, password),
  );
const hiding = { secrets: false, managedFields: true };

test('a known kind has its names, a zero only where it was set, and numbers for newer fields', () => {
  const spec = field(2, field(1, 0n), field(5, 0n), field(6, -1n), field(99, 'new'));
  const { name, fields } = objectIn(envelope('apps/v1', 'Deployment', metadata(field(7, 2n ** 60n)), spec));
  equal(name, 'shop/web');
  deepEqual(fields.metadata, { name: 'web', namespace: 'shop', generation: 2n ** 60n });
  deepEqual(fields.spec, { replicas: 0, revisionHistoryLimit: -1, '#99': 'new' });
});

test('an unknown kind has its metadata, and the rest by number', () => {
  const rest = field(2, field(1, 'text'), field(2, 7n), field(2, 8n), field(3, Uint8Array.of(0xff, 0)));
  deepEqual(objectIn(envelope('example.com/v1', 'Thing', metadata(), rest)).fields, {
    ...{ apiVersion: 'example.com/v1', kind: 'Thing', metadata: { name: 'web', namespace: 'shop' } },
    '#2': { '#1': 'text', '#2': [7, 8], '#3': '/wA=' },
  });
});

test('times are those of the calendar', () => {
  for (let seconds = -1e9; seconds < 5e9; seconds += 17_654_321) {
    const { fields } = objectIn(envelope('v1', 'Pod', field(1, field(8, field(1, BigInt(seconds))))));
    deepEqual(fields.metadata, { creationTimestamp: new Date(seconds * 1000).toISOString().replace('.000', '') });
  }
});

test('a Secret is hidden in each encoding, with its annotations and unknown fields', () => {
  const json = { apiVersion: 'v1', kind: 'Secret', metadata: { annotations: { [lastApplied]: 'hunter2' } } };
  const texts = [secret('hunter2'), utf8(` ${JSON.stringify({ ...json, stringData: { password: 'hunter2' } })}\n`)];
  for (const object of texts.map(objectIn)) {
    const shown = jsonOf(shownFields(object, hiding));
    deepEqual([shown.includes('"password": "(hidden)"'), /hunter2|aHVudGVy/.test(shown)], [true, false]);
    ok(jsonOf(shownFields(object, { ...hiding, secrets: true })).includes('hunter2'));
  }
});

test('a hidden value that has changed is named, and stays hidden', () => {
  const changes = changedFields(objectIn(secret('a')), objectIn(secret('b')), hiding);
  deepEqual(changes[1], { path: 'data.password', was: '"(hidden)"', is: '"(hidden)"' });
});

test('a damaged Secret is known by its key or its envelope', () => {
  equal(readStored('any', secret('hunter2').subarray(0, -3))?.isSecret, true);
  equal(readStored('/registry/secrets/a/b', utf8('{"data":{"password":"hunter2"'))?.isSecret, true);
});

test('an encrypted value names its provider and key, and other values are left alone', () => {
  deepEqual(readStored('/registry/secrets/a/b', utf8('k8s:enc:aescbc:v1:key1:...')), {
    ...{ state: 'encrypted', isSecret: false, provider: 'aescbc', keyName: 'key1' },
  });
  const deep = `{"apiVersion":"v1","kind":"A","a":${'['.repeat(20_000)}${']'.repeat(20_000)}}`;
  for (const other of ['', 'k8s', '{"kind":"x"}', '{"apiVersion":1,"kind":"x"}', '"apiVersion" "kind"', deep])
    equal(readStored('any', utf8(other)), undefined);
});

test('CBOR has integers, floats, texts and bytes', () => {
  const bytes = [
    0x88, 0x18, 100, 0x38, 99, 0xf9, 0x3e, 0, 0xf5, 0xf6, 0x41, 0x61, 0xd6, 0x41, 0x61, 0xa1, 0x61, 0x6b, 1,
  ];
  deepEqual(decodeCbor(Uint8Array.from(bytes)), [100, -100, 1.5, true, null, 'a', 'YQ==', { k: 1 }]);
});

test('CBOR may have a tag in front, byte strings as names and 64-bit integers, but no end of nesting', () => {
  const name = [0x49, ...utf8('__proto__')];
  const object = Uint8Array.of(0xd9, 0xd9, 0xf7, 0xa1, ...name, 0x1b, 0x7f, ...Array(7).fill(0xff));
  deepEqual(Object.entries(decodeCbor(object) ?? {}), [['__proto__', 2n ** 63n - 1n]]);
  for (const depth of [100, 1_000_000])
    throws(() => decodeCbor(new Uint8Array(depth + 1).fill(0x81, 0, depth)), MalformedError);
});

test('damaged values never throw', () => {
  forSeeds(20, (random) => {
    const noise = Uint8Array.from({ length: 12 }, () => random.below(256));
    const damaged = secret('hunter2').map((byte, at) => (at > 3 && random.below(30) === 0 ? random.below(256) : byte));
    for (const value of [damaged, concatBytes([Uint8Array.of(0xd9, 0xd9, 0xf7), noise])]) {
      const found = readStored('/registry/secrets/a/b', value);
      equal(found?.isSecret, true);
      if (found?.state === 'object') jsonOf(shownFields(found, hiding));
    }
  });
});
