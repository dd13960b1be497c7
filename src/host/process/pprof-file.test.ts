// Proves: profiles keep their stacks and values in the format of pprof. `tests/differential/metrics` has `go tool pprof` read them.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, text } from '../../base/bytes.js';
import type { CallFrame } from '../../http/debug/profiler.js';
import { Reader } from '../../wire/proto/reader.js';
import { cpuPprof, heapPprof } from './pprof-file.js';

type Fields = ReadonlyMap<number, readonly (number | Bytes)[]>;

/** All fields of a message by number. */
function fieldsOf(bytes: Bytes): Fields {
  const fields = new Map<number, (number | Bytes)[]>();
  const reader = new Reader();
  reader.open(bytes, 0, bytes.length);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const values = fields.get(tag >> 3) ?? [];
    fields.set(tag >> 3, values);
    if (tag % 8 === 2) {
      const end = reader.bytesField();
      values.push(bytes.slice(reader.fieldStart, end));
    } else {
      reader.varint();
      values.push(reader.hi * 2 ** 32 + reader.lo);
    }
  }
  return fields;
}

const messages = (fields: Fields, number: number) => (fields.get(number) ?? []) as readonly Bytes[];
const numberOf = (fields: Fields, number: number) => Number(fields.get(number)?.[0] ?? 0);

function numbersOf(bytes: Bytes | undefined): number[] {
  const numbers: number[] = [];
  const reader = new Reader();
  reader.open(bytes ?? new Uint8Array(0), 0, bytes?.length ?? 0);
  while (reader.at < reader.end && reader.varint()) numbers.push(reader.hi * 2 ** 32 + reader.lo);
  return numbers;
}

/** Each sample as `inner src/a.ts:3 < outer src/b.ts:1: 1 2`. */
function shown(bytes: Bytes): string[] {
  const profile = fieldsOf(bytes);
  const strings = messages(profile, 6).map((each) => text(each));
  const functions = new Map(
    messages(profile, 5).map((each) => {
      const fields = fieldsOf(each);
      const [name, file] = [2, 4].map((number) => strings[numberOf(fields, number)]);
      return [numberOf(fields, 1), `${name} ${file}`] as const;
    }),
  );
  const locations = new Map(
    messages(profile, 4).map((each) => {
      const fields = fieldsOf(each);
      const line = fieldsOf(messages(fields, 4)[0] as Bytes);
      return [numberOf(fields, 1), `${functions.get(numberOf(line, 1))}:${numberOf(line, 2)}`] as const;
    }),
  );
  return messages(profile, 2).map((each) => {
    const [ids, values] = [1, 2].map((number) => numbersOf(messages(fieldsOf(each), number)[0]));
    return `${ids?.map((id) => locations.get(id)).join(' < ')}: ${values?.join(' ')}`;
  });
}

const frame = (functionName: string, url: string, lineNumber: number): CallFrame => ({
  functionName,
  url,
  lineNumber,
  columnNumber: 0,
});
const root = frame('(root)', '', -1);
const outer = frame('outer', 'src/b.ts', 0);
const inner = frame('', 'src/ä.ts', 2);

test('where the time was spent', () => {
  const nodes = [
    { id: 1, callFrame: root, children: [2, 4] },
    { id: 2, callFrame: outer, children: [3] },
    { id: 3, callFrame: inner },
    { id: 4, callFrame: frame('(idle)', '', -1) },
  ];
  const samples = [3, 3, 2, 4, 3];
  const timeDeltas = [5_000_000, 1000, 1500, 900_000, 5_000_000];
  deepEqual(shown(cpuPprof({ nodes, samples, timeDeltas, startTime: 7, endTime: 11_000_000 })), [
    'outer src/b.ts:1: 1 1500000',
    '(anonymous) src/ä.ts:3 < outer src/b.ts:1: 2 5001000000',
  ]);
});

test('who allocated the memory', () => {
  const leaf = { callFrame: inner, selfSize: 2 ** 33, children: [] };
  const head = { callFrame: root, selfSize: 0, children: [{ callFrame: outer, selfSize: 5, children: [leaf] }] };
  deepEqual(shown(heapPprof({ head })), [
    'outer src/b.ts:1: 5',
    `(anonymous) src/ä.ts:3 < outer src/b.ts:1: ${2 ** 33}`,
  ]);
});
