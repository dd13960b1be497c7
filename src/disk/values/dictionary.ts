/**
 * The dictionary of a value file. A file that has one begins with two copies of it, padded so that they share no sector:
 *
 *     copy   a block's header 8 | bytes of the dictionary 4 | one frame, made without a dictionary | zeroes
 *
 * The kind of that block names the file's codec: `dictionary` for zstd, and `lz` in format 4. A file without a
 * dictionary has plain blocks, and zstd blocks that need none.
 */
import { byteView } from '../../base/byte-view.js';
import { type Bytes, equalBytes, noBytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import type { OpenFile } from '../io.js';
import { Lz } from '../migrations/lz-blocks.js';
import { frameBytesMax, Zstd } from '../zstd.js';
import { blockHeaderBytes, blockKind, isIntact, kindAt, seal, unpackedBytesAt } from './block-format.js';

const sectorBytes = 4096;
const frameAt = blockHeaderBytes + 4;

export type Codec = Zstd | Lz;

export interface Dictionary<Kind extends Codec = Codec> {
  readonly codec: Kind;
  /** One copy, as it is stored. */
  readonly stored: Bytes;
}

export const noDictionary: Dictionary<Zstd> = { codec: new Zstd(noBytes), stored: noBytes };

export const isZstd = (dictionary: Dictionary): dictionary is Dictionary<Zstd> => dictionary.codec.name === 'zstd';

/** Encodes a dictionary, and decodes it as a reader of its file will. Undefined if that changes it. */
export function createDictionary(content: Bytes): Dictionary<Zstd> | undefined {
  const output = new Writer();
  output.at = frameAt;
  if (!noDictionary.codec.compress(content, 0, content.length, output)) return undefined;
  const copy = byteView(new Uint8Array(sectorBytes * Math.ceil(output.at / sectorBytes)));
  copy.bytes.set(output.bytes.subarray(0, output.at));
  copy.view.setUint32(blockHeaderBytes, content.length, true);
  const dictionary = decodeDictionary(seal(copy.bytes, blockKind.dictionary));
  return dictionary && isZstd(dictionary) && equalBytes(dictionary.codec.dictionary, content) ? dictionary : undefined;
}

/** Decodes one copy. Undefined if it is damaged, or is a block of rows. */
export function decodeDictionary(copy: Bytes): Dictionary | undefined {
  const stored = byteView(copy);
  if (!isIntact(stored, 0, copy.length)) return undefined;
  const [kind, length] = [kindAt(stored.view, 0), unpackedBytesAt(stored.view, 0)];
  const Codec = kind === blockKind.dictionary ? Zstd : kind === blockKind.lz ? Lz : undefined;
  if (Codec === undefined || length > frameBytesMax) return undefined;
  const content = byteView(new Uint8Array(length));
  if (!new Codec(noBytes).unpack(stored, frameAt, copy.length, content, 0, length)) return undefined;
  return { codec: new Codec(content.bytes), stored: copy.slice() };
}

/** Decodes the dictionary from `head`, the bytes before a file's first block. Undefined if neither copy is intact. */
export function dictionaryIn(head: Bytes): Dictionary | undefined {
  const half = head.length >>> 1;
  if (half === 0) return noDictionary;
  return decodeDictionary(head.subarray(0, half)) ?? decodeDictionary(head.subarray(half));
}

/** Reads both copies of a file's dictionary. Throws only if both reads fail, as one may be on a bad sector. */
export function readDictionaryBytes(file: OpenFile, length: number): Bytes {
  const head = new Uint8Array(length);
  const failures: unknown[] = [];
  for (let at = 0; at < length; at += length / 2) {
    try {
      file.readNow(head, at, length / 2, at);
    } catch (cause) {
      if (failures.push(cause) === 2) throw cause;
    }
  }
  return head;
}
