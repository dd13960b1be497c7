// @ts-check
/** What backups read: their own files and names, AWS's settings, and the member's log. */
import { ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { BackupError } from '../../../../dist/backup/errors.js';
import { decodeChanges, encodeChanges } from '../../../../dist/backup/format/change-file.js';
import { splitTrailer, trailerAround } from '../../../../dist/backup/format/coverage-trailer.js';
import { EncryptionKey } from '../../../../dist/backup/format/encryption.js';
import * as names from '../../../../dist/backup/format/names.js';
import { readIni } from '../../../../dist/backup/store/aws-files.js';
import { parseLocation } from '../../../../dist/backup/store/location.js';
import { LogGap, SegmentRecords } from '../../../../dist/backup/upload/segment-records.js';
import { concatBytes, equalBytes, plainBytes, text, utf8 } from '../../../../dist/base/bytes.js';
import { checksum } from '../../../../dist/disk/checksum.js';
import { WalEncoder } from '../../../../dist/formats/wal/encoder.js';
import { segmentName } from '../../../../dist/formats/wal/format.js';
import { SegmentReader } from '../../../../dist/formats/wal/segment-reader.js';
import { asFile } from '../memory-files.js';
import { jsonTokens } from '../mutate.js';
import { anyOf, chunksOf, same, some, written } from '../oracles.js';

/** @import { Bytes } from '../../../../dist/base/bytes.js' */
/** @import { Target } from '../engine.js' */

const refusal = (/** @type {unknown} */ error) => error instanceof BackupError;
const mark = { index: 9, revision: 5, timeMs: 1_800_000_000_000 };
const settings = { heartbeatMs: 100, electionMs: 1000, learnersMax: 1, leaseCheckpointPersist: false };
const magic = 'quorate-changes 2\n';

/**
 * A change file around this body, which is stored as one uncompressed block of Brotli (RFC 7932, section 9.2).
 *
 * @param {Bytes} body
 */
function changeFile(body) {
  const stored = body.subarray(0, 2 ** 16);
  const head = ((stored.length - 1) << 4) | (1 << 20);
  // A few bodies are passed off as compressed data.
  const packed =
    body.length % 16 === 15 && body[0] !== 0x7b
      ? [body]
      : [Uint8Array.of(head, head >> 8, head >> 16), stored, Uint8Array.of(3)];
  const summed = Buffer.concat([Buffer.from(magic), ...packed]);
  return Buffer.concat([summed, createHash('sha256').update(summed).digest()]);
}

/** @type {Target} An input is the content of a change file, before compression and checksum. */
const changeFiles = {
  words: jsonTokens,
  refusal,
  valid(random) {
    const entries = some(random, 3, (i) => ({
      type: /** @type {const} */ (0),
      term: 2,
      index: 7 + i,
      data: random.bytes(9),
    }));
    const file = encodeChanges('p', { settings, entries, marks: [{ ...mark, untilMs: mark.timeMs + 3 }] });
    return plainBytes(brotliDecompressSync(file.subarray(magic.length, -32)));
  },
  parse(input) {
    const { marks, settings } = decodeChanges('p', changeFile(input));
    const numbers = [
      ...marks.flatMap(Object.values),
      settings?.heartbeatMs,
      settings?.electionMs,
      settings?.learnersMax,
    ];
    ok(numbers.every(Number.isFinite), 'marks and settings are numbers');
    return true;
  },
};

/** @type {Target} An input is the text in a trailer, and also the start of a file that ends like one. */
const coverageTrailers = {
  words: jsonTokens,
  refusal,
  valid: () => `[[1,1,${mark.timeMs},9,5,${mark.timeMs + 7},0]]`,
  parse(input) {
    const trailer = trailerAround(input);
    const file = input.length % 16 === 15 ? Buffer.concat([input, trailer.subarray(-19)]) : trailer;
    const { coverage } = splitTrailer('p', file);
    for (const { from, to } of coverage ?? []) ok(names.markText(from) && names.markText(to), 'times can be printed');
    return coverage !== undefined;
  },
};

const key = new EncryptionKey('00'.repeat(32));
const plain = utf8('some content');
/** @type {Bytes} */
let encrypted = new Uint8Array(0);

/** @param {AsyncIterable<Uint8Array>} pieces */
async function wholeOf(pieces) {
  const parts = [];
  for await (const piece of pieces) parts.push(plainBytes(piece));
  return concatBytes(parts);
}

/** @type {Target} Each change is refused. */
const encryptedFiles = {
  corpusSize: 1,
  refusal,
  async valid() {
    encrypted = await wholeOf(key.encrypt('p', [plain]));
    return encrypted;
  },
  async parse(input) {
    same(await wholeOf(key.decrypt('p', chunksOf(input))), plain);
    ok(equalBytes(input, encrypted), 'only the unchanged file is decrypted');
    return true;
  },
};

/** @type {Target} */
const fileNames = anyOf([
  {
    valid: () => names.changesName({ ...mark, first: 7, sequence: 3, anchor: { index: 8, id: 'a1' } }),
    parse(input) {
      const span = names.parseChangesName(text(input));
      if (span !== undefined) same(names.parseChangesName(names.changesName(span)), span);
      return span !== undefined;
    },
  },
  {
    valid: () => `${names.snapshotName(mark)}.enc`,
    parse(input) {
      const found = names.parseSnapshotName(text(input));
      if (found !== undefined) same(names.parseSnapshotName(names.snapshotName(found)), found);
      return found !== undefined;
    },
  },
  {
    valid: () => 's3://bucket/a//b',
    parse(input) {
      const place = parseLocation(text(input));
      if (place.ok && place.value.kind === 's3')
        ok(!place.value.prefix.split('/').includes('..'), 'a prefix stays inside');
      return place.ok;
    },
  },
]);

/** @type {Target} No error shows the secret. */
const awsFiles = {
  words: ['[default]', '[profile a]', '[services a]', ' = ', 's3 =\n  '],
  valid: () => '[default]\r\naws_access_key_id = a # b\naws_secret_access_key=hidden\n[c]\n',
  parse(input) {
    const { text, error: fault } = readIni(asFile('config', input), 'config');
    ok(!fault?.includes('hidden'), 'a fault quotes nothing');
    const lines = text.split('\n').slice(0, -1);
    ok(
      lines.every((line) => /^(\[[^\r]*\]| ?[\w-]+=[^\r]*)$/.test(line)),
      'each line is a title or a setting',
    );
    return fault === undefined;
  },
};

/** @type {Target} The reader of a growing log finds every record that the reader of a start finds. */
const growingLog = {
  inPlace: true,
  valid: (random) =>
    written((to) => {
      const encoder = new WalEncoder(checksum, 0);
      encoder.crcRecord(to);
      some(random, 3, (i) => encoder.entry(to, { type: 0, term: 2, index: 1 + i, data: random.bytes(5) }));
    }),
  refusal: (error) => error instanceof LogGap,
  parse(input) {
    const records = new SegmentRecords(dirname(asFile(segmentName(0, 0), input)), 1);
    const reader = new SegmentReader(checksum);
    reader.open(input, input.length, true);
    while (reader.next()) {
      let record;
      try {
        record = records.next();
      } catch (cause) {
        throw new Error('an intact record is refused', { cause });
      }
      same(record.bytes.subarray(record.dataStart, record.dataEnd), input.subarray(reader.dataStart, reader.dataEnd));
    }
    if (reader.end?.kind === 'clean') return true;
    records.next();
    return false;
  },
};

/** @type {Record<string, Target>} */
export const targets = {
  'backup-changes': changeFiles,
  'backup-coverage': coverageTrailers,
  'backup-encryption': encryptedFiles,
  'backup-names': { words: ['99', '.enc', '/../', '99999999999999999999999'], ...fileNames },
  'backup-log-reader': growingLog,
  'aws-files': awsFiles,
};
