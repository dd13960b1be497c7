/**
 * Checks the log segments and the `.snap` files. Segments are read in slices. The active one is checked only up to its
 * length when the check began.
 */
import { join } from 'node:path';
import type { Bytes } from '../../base/bytes.js';
import { frameBytesAt, lastWritten, SegmentReader } from '../../wire/wal/segment-reader.js';
import { decodeSnapFile } from '../../wire/wal/snap-file.js';
import type { WalWriter } from '../../wire/wal/writer.js';
import { checksum } from '../checksum.js';
import { fileBytesOf } from '../io.js';
import { nodeIo } from '../node-io.js';
import { recordFault, Sequence } from '../offline/verify/verify-log.js';
import { type FileCheck, type ReadFile, sliceBytes } from './file-check.js';

export type WrittenLog = Pick<WalWriter, 'segments' | 'writtenTo'>;

export function* segmentChecks(directory: string, log: WrittenLog, io = nodeIo): Generator<FileCheck> {
  /** The final checksum of each fully read segment. The next segment's checksum must continue from it. */
  const sums = new Map<number, number>();
  for (const segment of [...log.segments]) {
    const path = join(directory, segment.name);
    const run = async (read: ReadFile) => {
      const isLast = segment === log.segments.at(-1);
      const reader = new SegmentReader(checksum, sums.get(segment.sequence - 1));
      const end = isLast ? log.writtenTo : fileBytesOf(io, path);
      const fault = await new SegmentScan(reader, read, { end, mayEndEarly: !isLast }).run();
      if (fault === undefined && !isLast) sums.set(segment.sequence, reader.sum);
      return fault;
    };
    yield { path, isInUse: () => log.segments.includes(segment), run };
  }
}

interface Extent {
  readonly end: number;
  /** A finished segment that etcd wrote may end with zeroes. */
  readonly mayEndEarly: boolean;
}

class SegmentScan {
  readonly #sequence = new Sequence();
  /** The start of the next frame in the file. */
  #offset = 0;

  constructor(
    private readonly reader: SegmentReader,
    private readonly read: ReadFile,
    private readonly extent: Extent,
  ) {}

  async run(): Promise<string | undefined> {
    const fault = await this.#frames();
    return fault && `at byte ${this.#offset}: ${fault}`;
  }

  async #frames(): Promise<string | undefined> {
    const { end } = this.extent;
    if (end === 0) return 'the file is empty';
    for (let wanted = sliceBytes; this.#offset < end; ) {
      const length = Math.min(wanted, end - this.#offset);
      const bytes = await this.read(this.#offset, length);
      if (bytes.length < length) return 'the file is truncated';
      const first = frameBytesAt(bytes, 0);
      if (first === 0) return this.#zeroes();
      if (this.#offset + first > end) return 'a record is longer than the rest of the file';
      wanted = Math.max(sliceBytes, first > length ? first : 0);
      const fault = this.#wholeFrames(bytes);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }

  #wholeFrames(bytes: Bytes): string | undefined {
    const { reader } = this;
    reader.open(bytes, bytes.length, false);
    for (;;) {
      const frameBytes = frameBytesAt(bytes, reader.offset);
      if (frameBytes === 0 || reader.offset + frameBytes > bytes.length) return undefined;
      if (!reader.next()) return reader.end?.kind === 'damaged' ? reader.end.what : 'the record cannot be read';
      const fault = recordFault(reader, this.#sequence);
      if (fault !== undefined) return fault;
      this.#offset += frameBytes;
    }
  }

  async #zeroes(): Promise<string | undefined> {
    const { end, mayEndEarly } = this.extent;
    const fault = 'found zeroes instead of a record';
    if (!mayEndEarly || this.#offset === 0) return fault;
    for (let at = this.#offset; at < end; at += sliceBytes) {
      const bytes = await this.read(at, sliceBytes);
      if (lastWritten(bytes, 0, bytes.length) > 0) return fault;
    }
    return undefined;
  }
}

export function* snapChecks(folder: string, io = nodeIo): Generator<FileCheck> {
  for (const name of io.listNow(folder).filter((each) => each.endsWith('.snap') && !each.startsWith('tmp'))) {
    const path = join(folder, name);
    const run = async (read: ReadFile) => {
      const bytes = await read(0, fileBytesOf(io, path));
      const decoded = decodeSnapFile(bytes, bytes.length, checksum);
      return decoded.ok ? undefined : decoded.text;
    };
    yield { path, isInUse: () => io.exists(path), run };
  }
}
