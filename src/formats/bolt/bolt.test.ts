// Proves: a file written in one stream reads back with the same content, whatever the sizes. A damaged or truncated
// file never makes the reader hang, read outside the file, or return an entry twice.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, concatBytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { Random } from '../../base/random.js';
import type { DatabaseSource } from '../database-source.js';
import { BoltFile } from './bolt-file.js';
import { BoltPage } from './bolt-page.js';
import { BoltPlan, BoltWriter } from './bolt-writer.js';
import { BoltError } from './format.js';

type Entry = readonly [Bytes, Bytes];
type Content = readonly (readonly [string, readonly Entry[]])[];

/** Overwrites the result of each read at the next one, as a source is allowed to do. */
function sourceOf(bytes: Bytes): DatabaseSource {
  let before = new Uint8Array(0);
  return {
    sizeBytes: bytes.length,
    read(offset, length) {
      ok(offset >= 0 && offset + length <= bytes.length, 'reads stay within the file');
      before.fill(0xee);
      before = bytes.slice(offset, offset + length);
      return before;
    },
  };
}

function write(content: Content, pieceBytes?: number): Bytes {
  const plan = new BoltPlan();
  for (const [name, entries] of content) {
    plan.begin(utf8(name));
    for (const [key, value] of entries) plan.count(key.length, value.length);
  }
  const layout = plan.end();
  const writer = new BoltWriter(layout, pieceBytes);
  const pieces: Bytes[] = [];
  const takeAll = () => {
    for (let piece = writer.take(); piece !== undefined; piece = writer.take()) pieces.push(piece);
  };
  for (const [name, entries] of content) {
    writer.begin(utf8(name));
    for (const [key, value] of entries) {
      writer.add(key, value);
      takeAll();
    }
  }
  writer.end();
  takeAll();
  const file = concatBytes(pieces);
  equal(file.length, layout.sizeBytes);
  return file;
}

function read(file: Bytes): Content {
  const buckets = new BoltFile(sourceOf(file)).buckets();
  const content: [string, Entry[]][] = [];
  while (buckets.next()) {
    const entries: Entry[] = [];
    const cursor = buckets.open();
    while (cursor.next()) entries.push([cursor.key().slice(), cursor.value().slice()]);
    content.push([text(buckets.key()), entries]);
  }
  return content;
}

function someEntries(random: Random): Entry[] {
  const count = random.pick([0, 1, 2, 3, 10, 300, 2000]);
  const valueBytesMax = random.pick([0, 10, 200, 1000, count > 300 ? 900 : 20_000]);
  const keyBytesMax = random.pick([4, 20, 300]);
  const keys = new Map<string, Bytes>();
  for (let i = 0; i < count; i++) {
    const key = random.bytes(1 + random.below(keyBytesMax));
    keys.set(key.join(), key);
  }
  const sorted = [...keys.values()].sort(compareBytes);
  return sorted.map((key) => [key, random.bytes(random.below(valueBytesMax + 1))]);
}

test('entries are read as they were written, in order', () => {
  forSeeds(60, (random) => {
    const names = Array.from(
      { length: random.pick([0, 1, 5, 10, 60]) },
      (_, i) => `bucket${String(i).padStart(3, '0')}`,
    );
    const content = names.map((name) => [name, names.length > 10 ? [] : someEntries(random)] as const);
    const file = write(content, random.pick([4096, 65536, undefined]));
    deepEqual(read(file), content);
  });
});

test('every branch has at least two children, which bbolt asserts when it deletes', () => {
  // Long keys make deep trees. Those of 17 bytes are revisions, whose first branch is full at 222 entries.
  for (const keyBytes of [17, 900, 5000]) {
    for (let count = 1; count <= (keyBytes === 17 ? 230 : 70); count++) {
      const keys = Array.from({ length: count }, (_, i) => utf8(String(i).padStart(keyBytes, '0')));
      const content: Content = [['key', keys.map((key) => [key, new Uint8Array(1500)])]];
      const bytes = write(content);
      const [file, page] = [new BoltFile(sourceOf(bytes)), new BoltPage()];
      for (let id = 2; id < file.meta.highWater; id += page.bytes.length / 4096) {
        file.readPage(id, page);
        ok(page.isLeaf || page.count >= 2, `page ${id}, with ${count} keys of ${keyBytes} bytes`);
      }
      deepEqual(read(bytes), content);
    }
  }
});

test('the last entry before a key is found', () => {
  forSeeds(30, (random) => {
    const entries = someEntries(random);
    const file = new BoltFile(sourceOf(write([['key', entries]])));
    for (const bound of [Uint8Array.of(0), random.bytes(2), ...entries.slice(-40).map(([key]) => key)]) {
      const found = file.bucket(utf8('key'))?.lastBefore(bound);
      deepEqual(
        found && [found.key, found.value],
        entries.findLast(([key]) => compareBytes(key, bound) < 0),
      );
    }
  });
});

test('a bucket is found by its name', () => {
  const file = new BoltFile(
    sourceOf(
      write([
        ['auth', []],
        ['key', [[utf8('a'), utf8('1')]]],
      ]),
    ),
  );
  equal(file.bucket(utf8('keys')), undefined);
  equal(file.bucket(utf8('alarm')), undefined);
  equal(file.bucket(utf8('auth'))?.next(), false);
  const cursor = file.bucket(utf8('key'));
  equal(cursor?.next(), true);
  equal(text(cursor?.value() ?? utf8('')), '1');
});

test('one damaged meta page is tolerated, but not two', () => {
  const content: Content = [['key', [[utf8('a'), utf8('1')]]]];
  for (const page of [0, 1]) {
    const file = write(content);
    file[page * 4096 + 40] = 0xff;
    deepEqual(read(file), content);
  }
  const file = write(content);
  file[40] = file[4096 + 40] = 0xff;
  throws(() => read(file), /checksum error/);
  file[16] = file[4096 + 16] = 0;
  throws(() => read(file), /invalid database/);
  throws(() => read(new Uint8Array(100)), /invalid database/);
  throws(() => read(Uint8Array.of(0x1f, 0x8b, 8, 0)), /run gunzip/);
});

test('a truncated file is refused', () => {
  const file = write([['key', [[utf8('a'), new Uint8Array(5000)]]]]);
  throws(() => read(file.subarray(0, file.length - 4096)), /the file ends at/);
});

test('damage causes a fault or a different value, but never a hang or a read outside the file', () => {
  forSeeds(300, (random) => {
    const content = [['key', someEntries(random)] as const, ['lease', someEntries(random)] as const];
    const file = write(content);
    for (let i = random.below(4); i >= 0; i--) {
      const page = random.below(file.length / 4096);
      // Mostly in headers and elements, which define how the page is read.
      const at = page * 4096 + random.below(random.pick([16, 64, 4096]));
      file[at] = random.pick([0, 1, 0xff, random.below(256)]);
    }
    try {
      const found = read(file);
      for (const [, entries] of found) ok(entries.length <= 4000, 'no entry comes twice');
    } catch (error) {
      ok(error instanceof BoltError, String(error));
    }
  });
});

test('a loop of pages is a fault', () => {
  const entries = Array.from({ length: 3000 }, (_, i): Entry => [utf8(String(i).padStart(6, '0')), new Uint8Array(40)]);
  const file = write([['key', entries]]);
  const view = new DataView(file.buffer, file.byteOffset);
  for (let page = 2; page < file.length / 4096; page++) {
    if (view.getUint16(page * 4096 + 8, true) !== 1) continue;
    const looped = file.slice();
    new DataView(looped.buffer).setBigUint64(page * 4096 + 24, BigInt(page), true);
    throws(() => read(looped), /page \d+: /);
  }
});
