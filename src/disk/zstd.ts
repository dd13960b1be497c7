/**
 * Compresses and unpacks single zstd frames with a dictionary, using `node:zlib`.
 *
 * The public functions of `node:zlib` build a context and load the dictionary for each call, which takes ten times as
 * long as compressing a value. So this file keeps the handles of streams, and calls them as those functions do. No
 * other file may use a handle, because Node does not document them.
 */
import { createHash } from 'node:crypto';
import { constants, createZstdCompress, createZstdDecompress, zstdDecompressSync } from 'node:zlib';
import type { ByteView } from '../base/byte-view.js';
import { type Bytes, concatBytes, equalBytes, plainBytes, utf8 } from '../base/bytes.js';
import type { Writer } from '../wire/proto/writer.js';

/** The most bytes in a frame or in a dictionary. */
export const frameBytesMax = 128 << 10;

/**
 * A target length of 1 makes this level -1, which Node would take for "unset". It leaves literals as they are, which
 * nearly halves the time in both directions. The level's default table is too small to index a whole dictionary.
 */
const compressionParams = {
  [constants.ZSTD_c_compressionLevel]: 1,
  [constants.ZSTD_c_targetLength]: 1,
  [constants.ZSTD_c_hashLog]: 15,
  [constants.ZSTD_c_minMatch]: 7,
};

/** The undocumented parts of a zlib stream. */
interface Stream {
  readonly _handle: {
    onerror: () => void;
    /** Ends the current frame, and keeps the dictionary. */
    reset(): void;
    writeSync(flush: number, input: Bytes, at: number, length: number, output: Bytes, to: number, space: number): void;
  };
  /** The first element is the output space that the last call has left. A failed call does not set it. */
  readonly _writeState: Uint32Array;
  close(): void;
}

/** The contexts of the dictionaries that were used last. */
class Contexts {
  readonly #streams = new Map<string, Stream>();

  constructor(
    private readonly countMax: number,
    private readonly create: (options: { dictionary?: Bytes; chunkSize: number }) => unknown,
  ) {}

  of({ id, dictionary }: Zstd): Stream {
    let stream = this.#streams.get(id);
    if (stream !== undefined) return stream;
    const [oldest = ''] = this.#streams.keys();
    if (this.#streams.size === this.countMax) this.close(oldest);
    stream = this.create({ ...(dictionary.length > 0 && { dictionary }), chunkSize: constants.Z_MIN_CHUNK }) as Stream;
    // The default handler emits an event in a later tick. A failed call is recognized by `_writeState` instead.
    stream._handle.onerror = () => {};
    this.#streams.set(id, stream);
    return stream;
  }

  close(id: string): void {
    this.#streams.get(id)?.close();
    this.#streams.delete(id);
  }
}

/** A context takes up to 0.6 MB for compressing, and 0.2 MB for unpacking. */
const compressors = new Contexts(8, (options) => createZstdCompress({ ...options, params: compressionParams }));
const decompressors = new Contexts(64, createZstdDecompress);

export class Zstd {
  readonly name = 'zstd';
  readonly frameBytes = frameBytesMax;
  /** Equal for equal dictionaries, which share their contexts. */
  readonly id: string;

  /** The dictionary is plain content, which must not begin with zstd's magic number. It may be empty. */
  constructor(readonly dictionary: Bytes) {
    this.id = createHash('sha256').update(dictionary).digest('base64');
  }

  /** Appends the frame of `input[start, end)` to `output`. Empty input has none. Returns false if zstd fails. */
  compress(input: Bytes, start: number, end: number, output: Writer): boolean {
    if (start === end) return true;
    const space = end - start + ((end - start) >>> 7) + 128;
    output.reserve(space);
    const { _handle: handle, _writeState: left } = compressors.of(this);
    left[0] = 0;
    handle.writeSync(constants.ZSTD_e_end, input, start, end - start, output.bytes, output.at, space);
    if (left[0] === 0) {
      compressors.close(this.id);
      return false;
    }
    output.at += space - left[0];
    return true;
  }

  /** Fills `output[from, to)` from the frame at the start of `input[start, end)`. Returns false if that is invalid. */
  unpack(input: ByteView, start: number, end: number, output: ByteView, from: number, to: number): boolean {
    if (from === to) return true;
    if (this.dictionary.length === 0 || honorsDictionaries())
      return unpackFrame(this, input.bytes, start, end, output.bytes, from, to);
    return unpackInline(input.bytes.subarray(start, end), this.dictionary, output.bytes.subarray(from, to));
  }

  /** Frees the contexts. A later call creates them again. */
  release(): void {
    compressors.close(this.id);
    decompressors.close(this.id);
  }
}

function unpackFrame(codec: Zstd, input: Bytes, start: number, end: number, output: Bytes, from: number, to: number) {
  const { _handle: handle, _writeState: left } = decompressors.of(codec);
  left[0] = 1;
  try {
    // The last call may have stopped within a frame, or at the padding after it.
    handle.reset();
    handle.writeSync(constants.ZSTD_e_continue, input, start, end - start, output, from, to - from);
  } catch {
    // Deno reports an invalid frame by throwing.
  }
  if (left[0] !== 0) decompressors.close(codec.id);
  return left[0] === 0;
}

let areDictionariesHonored: boolean | undefined;

/** Deno accepts a dictionary and ignores it. Its frames are valid with any dictionary, but it cannot unpack others. */
function honorsDictionaries(): boolean {
  if (areDictionariesHonored !== undefined) return areDictionariesHonored;
  const probe = new Zstd(utf8('only in the dictionary'));
  const frame = plainBytes(Buffer.from('28b52ffd2016350000000100a94c20', 'hex'));
  const output = new Uint8Array(probe.dictionary.length);
  areDictionariesHonored =
    unpackFrame(probe, frame, 0, frame.length, output, 0, output.length) && equalBytes(output, probe.dictionary);
  probe.release();
  return areDictionariesHonored;
}

/**
 * Unpacks a frame without zstd's support for dictionaries. A dictionary is content that precedes the frame, so this
 * makes it the frame's first block. See RFC 8878, sections 3.1.1 and 5.
 */
export function unpackInline(frame: Bytes, dictionary: Bytes, output: Bytes): boolean {
  const descriptor = frame[4] ?? 0;
  const [isSingleSegment, sizeFlag] = [(descriptor & 0x20) !== 0, descriptor >>> 6];
  const headerBytes = 5 + (isSingleSegment ? 1 << sizeFlag : 1 + (sizeFlag && 1 << sizeFlag));
  const [windowOf256KiB, rawBlock] = [8 << 3, dictionary.length << 3];
  const headers = Uint8Array.of(0, windowOf256KiB, rawBlock, rawBlock >>> 8, rawBlock >>> 16);
  const joined = concatBytes([frame.subarray(0, 4), headers, dictionary, frame.subarray(headerBytes)]);
  const length = dictionary.length + output.length;
  try {
    const content = zstdDecompressSync(joined, { maxOutputLength: length, chunkSize: length + constants.Z_MIN_CHUNK });
    output.set(content.subarray(dictionary.length));
    return content.length === length;
  } catch {
    return false;
  }
}
