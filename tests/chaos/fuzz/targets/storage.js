// @ts-check
/** The files of a data directory, and the databases of snapshots. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from 'lmdb';
import { byteView } from '../../../../dist/base/byte-view.js';
import {
  compareBytes,
  concatBytes,
  equalBytes,
  plainBytes,
  text,
  uint64Bytes,
  utf8,
} from '../../../../dist/base/bytes.js';
import { BrokenInvariant } from '../../../../dist/base/check.js';
import { encodeMember } from '../../../../dist/cluster/member.js';
import { readOldStore } from '../../../../dist/cluster/old-store.js';
import { encodeSnapshotImage } from '../../../../dist/cluster/snapshot-image.js';
import { MembershipStore } from '../../../../dist/cluster/store.js';
import { checksum } from '../../../../dist/disk/checksum.js';
import { DamagedFile } from '../../../../dist/disk/damage.js';
import { isPlain, rowAt, storedBlockOf } from '../../../../dist/disk/fixtures/blocks.js';
import { LmdbError } from '../../../../dist/disk/migrations/lmdb/format.js';
import { LmdbFile } from '../../../../dist/disk/migrations/lmdb/lmdb-file.js';
import { Compressor, Decompressor } from '../../../../dist/disk/migrations/lz.js';
import { Lz } from '../../../../dist/disk/migrations/lz-blocks.js';
import { Block } from '../../../../dist/disk/values/block.js';
import { blockKind, seal } from '../../../../dist/disk/values/block-format.js';
import { BlockIndex } from '../../../../dist/disk/values/block-index.js';
import { BlockWriter } from '../../../../dist/disk/values/block-writer.js';
import { pageOf, scanPages } from '../../../../dist/disk/values/entry-table.js';
import { encodeHeader, headerBytes, readManifest, sealFrame } from '../../../../dist/disk/values/manifest-format.js';
import { Zstd } from '../../../../dist/disk/zstd.js';
import { BoltFile } from '../../../../dist/formats/bolt/bolt-file.js';
import { BoltPlan, BoltWriter } from '../../../../dist/formats/bolt/bolt-writer.js';
import { BoltError } from '../../../../dist/formats/bolt/format.js';
import { WalEncoder } from '../../../../dist/formats/wal/encoder.js';
import { frameBeginsIn } from '../../../../dist/formats/wal/frame-search.js';
import { decodeMetadata, metadataBytes } from '../../../../dist/formats/wal/records.js';
import { WalReplay } from '../../../../dist/formats/wal/replay.js';
import { SegmentReader } from '../../../../dist/formats/wal/segment-reader.js';
import { decodeSnapFile, encodeSnapFile } from '../../../../dist/formats/wal/snap-file.js';
import { encodeLease, leaseKey } from '../../../../dist/lease/record.js';
import { encodeConfState } from '../../../../dist/member/records/conf-state-record.js';
import { DatabaseChecker } from '../../../../dist/member/snapshot/database-checker.js';
import { DatabaseImport } from '../../../../dist/member/snapshot/database-import.js';
import { appliedKey, confStateKey, finishedCompactionKey } from '../../../../dist/mvcc/buckets.js';
import { PagedKeyIndex } from '../../../../dist/mvcc/index/paged-key-index.js';
import { readSavedIndex, writeSavedIndex } from '../../../../dist/mvcc/index/saved-index.js';
import { KeyState } from '../../../../dist/mvcc/key-index.js';
import { encodeRevision } from '../../../../dist/mvcc/revision-bytes.js';
import { readRows, rowBytesMax, writeRow } from '../../../../dist/v2/page-rows.js';
import { jsonTokens } from '../mutate.js';
import { same, some, written } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Random } from '../../../../dist/base/random.js' */
/** @import { Target } from '../engine.js' */

/** The log and `.snap` files take their checksum as a function. With this one, every mutation has the right sum. */
const constantSum = () => 1;
/** @type {any} Serves as the id of a member, a cluster or a lease. */
const id = 0xa1n;
const confState = { voters: [id], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const member = encodeMember({ id, peerUrls: ['http://a:1'], isLearner: false, name: 'm', clientUrls: ['b'] });

/** @type {Target} A log that is accepted has consecutive entries after its snapshot. */
const log = {
  valid: (random) =>
    written((to) => {
      const encoder = new WalEncoder(constantSum, 0);
      encoder.crcRecord(to);
      encoder.metadata(to, metadataBytes({ memberId: id, clusterId: id }));
      encoder.snapshot(to, { index: 0, term: 0, confState: undefined });
      let index = 0;
      for (let term = 1; term <= 3; term++) {
        // Entries with data make the reader allocate a large buffer, which takes longer than all the rest.
        const data = () => random.bytes(random.oneIn(30) ? 5 : 0);
        some(random, 2, () => encoder.entry(to, { type: 0, term, index: ++index, data: data() }));
        // A snapshot from the leader, or one of the member's own.
        if (random.oneIn(3)) {
          index += random.pick([0, 9]);
          encoder.snapshot(to, { index, term, confState });
        }
        encoder.hardState(to, { term, vote: id, commit: index });
      }
      to.raw(new Uint8Array(16), 0, 16);
    }),
  inPlace: true,
  parse(input) {
    const [reader, replay] = [new SegmentReader(constantSum), new WalReplay()];
    reader.open(input, input.length, true);
    while (reader.next()) if (replay.take(reader) !== undefined) return false;
    ok(reader.offset <= input.length && reader.end?.offset === reader.offset, 'the end is within the file');
    // This is how the rest of a damaged segment is searched.
    frameBeginsIn(input, reader.offset, input.length, input.length);
    if (reader.end.kind === 'damaged' || replay.finish() !== undefined) return false;
    const start = replay.newestSnapshot()?.index ?? Number.NaN;
    for (const [i, { index }] of replay.entries.entries()) equal(index, start + 1 + i, 'entries are consecutive');
    return replay.metadata !== undefined && decodeMetadata(replay.metadata) !== undefined;
  },
};

/** @type {Target} */
const snapFile = {
  valid: (random) =>
    encodeSnapFile({ data: random.bytes(9), metadata: { confState, index: 300, term: 2 } }, constantSum),
  parse(input) {
    const read = decodeSnapFile(input, input.length, constantSum);
    if (!read.ok) return false;
    const again = encodeSnapFile(read.snapshot, checksum);
    same(decodeSnapFile(again, again.length, checksum), read);
    return true;
  },
};

/** @type {Target} The members in the `.snap` file of an old etcd. */
const oldStore = {
  words: jsonTokens,
  corpusSize: 1,
  valid() {
    const book = new MembershipStore(1);
    book.load('members', 'a1', member);
    book.load('members_removed', 'b2', utf8(''));
    const { Root } = JSON.parse(text(encodeSnapshotImage(book)));
    return JSON.stringify({ Root, CurrentIndex: 3 }, (key, value) =>
      /^(Path|Cre|Mod|Exp)/.test(key) ? undefined : value,
    );
  },
  refusal: (error) => error instanceof BrokenInvariant,
  parse: (input) => readOldStore(input) !== undefined,
};

/** @type {(file: Bytes) => import('../../../../dist/formats/database-source.js').DatabaseSource} */
const sourceOf = (file) => ({
  sizeBytes: file.length,
  read(offset, length) {
    ok(Number.isSafeInteger(offset) && offset >= 0 && offset + length <= file.length, 'a read lies within the file');
    return file.subarray(offset, offset + length);
  },
});

const boltPageBytes = 1024;

/** @param {Random} random */
function boltFile(random) {
  // Values of this size need a branch, and pages that overflow.
  const value = () => new Uint8Array(random.pick([1, 1, 1, 600, 1100]));
  const keyValue = (/** @type {number} */ main) =>
    written((to) => {
      const bytes = value();
      to.raw(Uint8Array.of(0x0a, 1, 97, 0x10, 2, 0x18, main, 0x20, 1), 0, 9);
      to.bytesField(0x2a, bytes, 0, bytes.length);
    });
  /** @type {Record<string, [Bytes, Bytes][]>} */
  const buckets = {
    key: some(random, 4, (i) => [encodeRevision(2 + i), keyValue(2 + i)]),
    ...random.pick([
      { alarm: [[Uint8Array.of(0x08, 1, 0x10, 1), utf8('')]], lease: [[leaseKey(id), encodeLease(id, 60, 5)]] },
      { members: [[utf8('a1'), member]], members_removed: [[utf8('b2'), utf8('removed')]] },
      { cluster: [[utf8('downgrade'), utf8('{"target-version":"3.6.0","enabled":true}')]] },
      {
        meta: [
          [confStateKey, encodeConfState(confState)],
          [appliedKey, uint64Bytes(9)],
          [finishedCompactionKey, encodeRevision(2)],
        ],
      },
    ]),
  };
  const sorted = Object.entries(buckets).sort(([a], [b]) => (a < b ? -1 : 1));
  const plan = new BoltPlan(boltPageBytes);
  for (const [name, entries] of sorted) {
    plan.begin(utf8(name));
    for (const [key, value] of entries) plan.count(key.length, value.length);
  }
  const writer = new BoltWriter(plan.end());
  for (const [name, entries] of sorted) {
    writer.begin(utf8(name));
    for (const [key, value] of entries) writer.add(key, value);
  }
  writer.end();
  return (writer.take() ?? new Uint8Array(0)).slice();
}

/**
 * Writes the 64-bit FNV-1a hash of each meta page.
 *
 * @param {Bytes} file
 */
function repairBolt(file) {
  const view = new DataView(file.buffer, file.byteOffset, file.length);
  for (let start = 16; start < 2 * boltPageBytes && start + 64 <= file.length; start += boltPageBytes) {
    let [high, low] = [0xcbf29ce4, 0x84222325];
    for (let at = start; at < start + 56; at++) {
      low = (low ^ view.getUint8(at)) >>> 0;
      // The prime is 2^40 + 0x1b3.
      high = (Math.imul(high, 0x1b3) + (low << 8) + Math.floor((low * 0x1b3) / 2 ** 32)) >>> 0;
      low = Math.imul(low, 0x1b3) >>> 0;
    }
    view.setUint32(start + 56, low, true);
    view.setUint32(start + 60, high, true);
  }
}

/** @type {Target} A database is read as a member reads one from its leader, with the records of all owners. */
const bolt = {
  valid(random) {
    const file = boltFile(random);
    const repaired = file.slice();
    repairBolt(repaired);
    same(repaired, file);
    return file;
  },
  inPlace: true,
  repair: repairBolt,
  refusal: (error) => error instanceof BoltError,
  parse(input) {
    const judge = new DatabaseChecker(9);
    let last = [-1, 0];
    const reading = new DatabaseImport(new BoltFile(sourceOf(input)), {
      append(main, sub, tombstone, value) {
        const [lastMain = 0, lastSub = 0] = last;
        ok(main > lastMain || (main === lastMain && sub > lastSub), 'revisions ascend');
        last = [main, sub];
        judge.append(main, sub, tombstone, value);
      },
      setRecord: (...record) => judge.setRecord(...record),
    });
    ok(reading.step(10 * input.length + 100_000), 'a database holds no more than its file');
    return judge.error === undefined;
  },
};

/**
 * A file of LMDB itself, with small pages so that it has branches and overflow pages.
 *
 * @param {Random} random
 */
async function lmdbFile(random) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-fuzz-'));
  try {
    const path = join(folder, 'catalog');
    const encoding = /** @type {const} */ ({ keyEncoding: 'binary', encoding: 'binary' });
    const root = open({ path, noSubdir: true, maxDbs: 1, pageSize: 512, noSync: true, ...encoding });
    const records = root.openDB('records', encoding);
    const put = () => records.putSync(Buffer.from(random.bytes(3)), Buffer.alloc(random.pick([1, 150, 150, 600])));
    for (let i = 0; i < 2; i++) root.transactionSync(() => some(random, 4, put));
    await root.close();
    return plainBytes(readFileSync(path));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** @type {Target} */
const lmdb = {
  valid: lmdbFile,
  corpusSize: 12,
  inPlace: true,
  refusal: (error) => error instanceof LmdbError,
  parse(input) {
    const file = new LmdbFile(sourceOf(input), 0n);
    /** @type {Bytes | undefined} */
    let last;
    file.scan('records', (key) => {
      ok(last === undefined || compareBytes(last, key) < 0, 'keys ascend');
      last = key;
    });
    return true;
  },
};

const bufferOf = (/** @type {Bytes} */ bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** @type {Target} The entries of a frame with a valid checksum. `checkCatalog` reports a `RangeError` as damage. */
const catalogEntries = {
  valid: (random) =>
    concatBytes(
      some(
        random,
        6,
        () =>
          pageOf(
            Uint8Array.of(random.below(2), random.below(4)),
            random.oneIn(4) ? undefined : random.bytes(random.pick([0, 24, 24, 1032])),
          ).bytes,
      ),
    ),
  refusal: (error) => error instanceof DamagedFile || error instanceof RangeError,
  parse(input) {
    const frame = sealFrame(concatBytes([new Uint8Array(8), input]), headerBytes, 1, true);
    const file = concatBytes([encodeHeader({ salt: 1, syncedBytes: headerBytes + frame.length }), frame]);
    const { records, files } = readManifest('catalog', sourceOf(file));
    for (const table of [records, files]) {
      let last = utf8('');
      scanPages(table.snapshot(), last, Uint8Array.of(0xff), (name, value) => {
        ok(compareBytes(last, name) < 0, 'names ascend');
        last = name;
        equal(table.get(name)?.length, value.length);
        if (table === files && !('sum' in value)) new BlockIndex().unpack(value);
      });
    }
    return true;
  },
};

const dictionary = byteView(utf8('"image":"registry/web@sha256:", "ready":true, "ready":false'));
const compressor = new Compressor(dictionary.bytes);

/** @type {Target} Any bytes survive compression. Taken as compressed data, they write only where they may. */
const compression = {
  valid: (random) =>
    concatBytes(
      some(random, 8, () =>
        random.pick([
          dictionary.bytes.subarray(random.below(50)),
          utf8(bufferOf(random.bytes(20)).toString('hex')),
          new Uint8Array(random.below(300)),
          random.bytes(5),
        ]),
      ),
    ),
  parse(input) {
    const output = byteView(new Uint8Array(input.length + 2).fill(7));
    const unpack = (/** @type {Bytes} */ data) =>
      new Decompressor().open(byteView(data), 0, data.length).fill(output, 1, 1 + input.length, dictionary);
    unpack(input);
    ok(unpack(compressor.compress(input)));
    ok(equalBytes(output.bytes, concatBytes([Uint8Array.of(7), input, Uint8Array.of(7)])));
    return true;
  },
};

const block = new Block();

/** @type {Target} The rows of a whole block fill it exactly, and each is found by its revision. */
const valueBlocks = {
  valid(random) {
    const writer = new BlockWriter();
    some(random, 4, (i) => writer.add(2 ** 32 + (i >> 1), i & 1, random.oneIn(3), random.bytes(random.below(12))));
    return seal(writer.bytes.slice(), blockKind.plain);
  },
  repair(input) {
    if (input.length < 8) return;
    bufferOf(input).writeUInt32LE(input.length - 8, 4);
    bufferOf(input).writeUInt32LE(checksum(input, 4, input.length, 0), 0);
  },
  parse(input) {
    if (!block.openStored(byteView(input), 0, input.length, undefined)) return false;
    for (; block.hasRow; block.next()) equal(block.value().length, block.valueLength, 'a value lies within its block');
    equal(block.row, input.length);
    return true;
  },
};

const packing = utf8('apiVersion: v1, kind: Pod');

/** @type {(codec: Zstd | Lz) => Target} Values that are unpacked on demand, in any order, equal those that are unpacked at once. */
const packedBlocksOf = (codec) => ({
  valid(random) {
    const lengths = random.pick([100, 360]);
    const rows = [1, 2, 3].map((main) => rowAt(main, utf8(`kind: Pod ${main}`.repeat(20 + random.below(lengths)))));
    const stored = storedBlockOf(rows, { codec, stored: packing });
    return isPlain(stored) && codec.name === 'lz' ? codec.pack(stored) : stored;
  },
  repair(input) {
    if (input.length < 12) return;
    bufferOf(input).writeUInt16LE(0, 10);
    seal(input, blockKind[codec.name]);
  },
  parse(input) {
    const [lazy, stored, dictionary] = [new Block(), byteView(input), { codec, stored: packing }];
    if (!block.openStored(stored, 0, input.length, dictionary)) return false;
    ok(lazy.openStored(stored, 0, input.length, dictionary, () => new Error('invalid')));
    for (; block.hasRow; block.next(), lazy.next())
      if (block.position > 0)
        deepEqual([lazy.main, lazy.checksum(), lazy.value()], [block.main, block.checksum(), block.value()]);
    return true;
  },
});

const smallIndex = { chunkPagesLog2: 0, chunkRecordsLog2: 2 };
/** @type {Bytes} */
let savedIndexFile = new Uint8Array(0);

/**
 * The file is an image of memory, so only its checksum can tell whether it is right. Each change must be refused.
 *
 * @type {Target}
 */
const savedIndex = {
  corpusSize: 1,
  valid() {
    const index = new PagedKeyIndex(smallIndex);
    for (let main = 2; main < 8; main++) {
      index.put(Uint8Array.of(97 + (main % 2)), main, 0, id, new KeyState());
      index.setStoredBytes(20);
    }
    savedIndexFile = concatBytes([...writeSavedIndex(index, { revision: 7, compactRevision: -1 })].flat());
    return savedIndexFile;
  },
  inPlace: true,
  parse(input) {
    let at = 0;
    const fill = (/** @type {Bytes} */ bytes) => {
      bytes.set(input.subarray(at, at + bytes.length));
      at += bytes.length;
      return at <= input.length;
    };
    const isLoaded = readSavedIndex(fill, smallIndex, input.length) !== undefined;
    equal(isLoaded, bufferOf(input).equals(savedIndexFile), 'only the unchanged file is loaded');
    return isLoaded;
  },
};

/** @type {Target} The pages of the v2 store. */
const v2Pages = {
  words: jsonTokens,
  valid: (random) => `[${some(random, 3, () => random.pick(['["/a",1,2,0,"v\\n"]', '["/d\\"",3,3,-5]', '"/a"']))}]`,
  refusal: (error) => error instanceof BrokenInvariant || error instanceof SyntaxError,
  parse(input) {
    const rows = readRows(input);
    const pathsOf = (/** @type {typeof rows} */ changes) =>
      changes.map((row) => (typeof row === 'string' ? row : row.path).toWellFormed());
    const again = written((to) => {
      for (const [i, row] of rows.entries()) {
        to.reserve(rowBytesMax(row) + 2);
        to.byte(i === 0 ? 0x5b : 0x2c);
        writeRow(to, row);
      }
      to.byte(0x5d);
    });
    same(pathsOf(readRows(again)), pathsOf(rows));
    return true;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  'log-segments': log,
  'snap-files': snapFile,
  'snap-old-store': oldStore,
  bolt,
  lmdb,
  compression,
  'catalog-entries': catalogEntries,
  'value-blocks': valueBlocks,
  'packed-blocks': packedBlocksOf(new Lz(packing)),
  'zstd-blocks': packedBlocksOf(new Zstd(packing)),
  'saved-index': savedIndex,
  'v2-pages': v2Pages,
};
