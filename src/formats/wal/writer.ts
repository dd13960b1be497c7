/**
 * Appends batches to the log. One disk write is in flight, and batches that arrive meanwhile form the next one.
 *
 *     append -> filling region -> sealed regions -> the write in flight -> `persisted`
 *
 * A region holds the bytes of one write, at one place in one segment. It is sealed when it is written, when it is long
 * enough, and when its segment is full. The region after a full segment starts a new one with the checksum, the
 * metadata and the hard state. Records are therefore encoded at once, and only the disk waits for the change of
 * segments.
 *
 * Rules:
 *
 * - A batch is reported once, in order, when all its bytes and all bytes before it are durable.
 * - A batch that need not be durable is reported once the bytes before it are.
 * - A failure is final. It is reported once, and nothing is reported or written after it. After a missing folder
 *   (`ENOENT`), however, the writer can still be closed, and a write that was in flight may still report its own
 *   failure.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { Writer } from '../../wire/proto/writer.js';
import type { HardState } from '../../wire/raftpb/types.js';
import type { WalBatch } from './batch.js';
import type { Segment } from './directory.js';
import type { Disk, DiskFailure, DiskFile, Done } from './disk.js';
import { WalEncoder } from './encoder.js';
import { type Checksum, frameHeaderBytes, parentOf, segmentBytes, segmentName } from './format.js';
import type { WalTail } from './open.js';
import { SegmentPreallocator } from './preallocator.js';

export interface WriterOptions {
  readonly disk: Disk;
  readonly checksum: Checksum;
  /** Called when `batches` more are durable, in append order. Never called from within `append`. */
  readonly persisted: (batches: number) => void;
  /** Called on a disk failure. The on-disk state is unknown, so the process must exit, unless the error is `ENOENT`. */
  readonly failed: (failure: DiskFailure) => void;
  /** Whether the failed write is no longer needed. The failure is then not reported, and the log can be closed. */
  readonly isAbandoned?: ((failure: DiskFailure) => boolean) | undefined;
  /** Tests use smaller segments. */
  readonly segmentBytes?: number;
}

/**
 * A region is sealed at this size, so a write is at most one entry longer. Longer writes would only delay those behind
 * them. It is below a power of two, so that the last entry seldom doubles the buffer.
 */
const regionBytesMax = 896 << 10;
/** The larger limit that applies while regions are queued, so that disk latency does not cap the throughput. */
const queuedRegionBytesMax = 1920 << 10;
const regionInitialBytes = 64 << 10;
/** Number of regions kept for reuse. One is written while another fills. */
const spareRegionsMax = 4;

class Region {
  readonly writer = new Writer(regionInitialBytes);
  /** Position in its segment. */
  offset = 0;
  /** Batches to report when the region is durable. */
  batches = 0;
  mustSync = false;
  /** The segment that starts with this region. */
  newSegment: Segment | undefined;
}

export class WalWriter {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #metadata: Bytes;
  readonly #encoder: WalEncoder;
  readonly #preallocator: SegmentPreallocator;
  readonly #options: WriterOptions;
  readonly #segmentBytes: number;

  // Encoding: where the next record goes.
  #offset: number;
  #lastIndex: number;
  #hardState: HardState;
  #filling: Region;
  readonly #sealed: Region[] = [];
  readonly #spare: Region[] = [];
  /** The newest region that must become durable. Batches that need not be durable are reported with it. */
  #barrier: Region | undefined;
  #sequence: number;

  // Writing: what the disk is doing.
  #file: DiskFile;
  /** The previous segment's file. It stays open until the new segment is renamed into place. */
  #previous: DiskFile | undefined;
  /** A write or a truncation is in flight, so no file may be closed. */
  #isFileBusy = false;
  /** True if the process can survive the failure: a folder or a file is missing, or the write was abandoned. */
  #isFailureSurvivable = false;
  #writing: Region | undefined;
  #segments: Segment[];
  #neededSequence = 0;
  #purging = false;
  /** End of the last completed write in the current segment. */
  #writtenTo: number;
  #state: 'open' | 'closing' | 'closed' | 'failed' = 'open';
  #onClosed: (() => void) | undefined;
  /** Batches that have nothing to wait for. They are reported in a deferred callback. */
  #idleBatches = 0;
  readonly #reportIdle = () => this.#reportIdleBatches();
  readonly #written = (failure: DiskFailure | undefined) => this.#onWritten(failure);

  constructor(tail: WalTail, options: WriterOptions) {
    const { disk } = options;
    this.#options = options;
    this.#disk = disk;
    this.#directory = tail.directory;
    this.#metadata = tail.metadata;
    this.#segmentBytes = options.segmentBytes ?? segmentBytes;
    this.#encoder = new WalEncoder(options.checksum, tail.crc);
    this.#offset = tail.offset;
    this.#lastIndex = tail.lastIndex;
    this.#hardState = tail.hardState;
    this.#writtenTo = tail.offset;
    this.#segments = [...tail.segments];
    const last = this.#segments.at(-1);
    check(last !== undefined, 'an open log has a segment');
    this.#sequence = last.sequence;
    this.#file = disk.open(`${tail.directory}/${last.name}`);
    // Data and names from a killed process may be visible without being on the disk. The member relies on them from
    // here on.
    this.#file.syncNow();
    disk.syncDirectoryNow(tail.directory);
    disk.syncDirectoryNow(parentOf(tail.directory));
    this.#preallocator = new SegmentPreallocator(disk, tail.directory, this.#segmentBytes, (failure) =>
      this.#fail(failure),
    );
    this.#filling = this.#newRegion();
  }

  /** All segments, oldest first. */
  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /** The end of the last completed write in the last of `segments`. */
  get writtenTo(): number {
    return this.#writtenTo;
  }

  /** Segments with a lower sequence number have been released. */
  get neededSequence(): number {
    return this.#neededSequence;
  }

  /** The bytes queued behind the write in flight. */
  get unwrittenBytes(): number {
    let bytes = this.#filling.writer.at;
    for (const { writer } of this.#sealed) bytes += writer.at;
    return bytes;
  }

  /** Ends the current segment before it is full, so that it can be released. Returns the next one's sequence number. */
  startSegment(): number {
    if (this.#state !== 'open') return this.#sequence;
    this.#rollSegment();
    this.#pump();
    return this.#sequence;
  }

  append(batch: WalBatch): void {
    check(this.#state === 'open' || this.#state === 'failed', 'nothing is appended to a closed log');
    if (this.#state === 'failed') return;
    if (this.#offset >= this.#segmentBytes) this.#rollSegment();
    this.#encode(batch);
    if (batch.mustSync) {
      this.#filling.mustSync = true;
      this.#filling.batches++;
      this.#barrier = this.#filling;
    } else if (this.#barrier !== undefined) {
      this.#barrier.batches++;
    } else if (++this.#idleBatches === 1) {
      this.#disk.defer(this.#reportIdle);
    }
    if (this.#offset >= this.#segmentBytes) this.#rollSegment();
    this.#pump();
  }

  /**
   * Releases entries up to `index`: neither a restart nor the value store needs them. As in etcd, the segment that
   * contains `index` stays, and so does the one before it when `index` is its first.
   */
  release(index: number): void {
    const above = this.#segments.findIndex(({ firstIndex }) => firstIndex >= index);
    const kept = above < 0 ? this.#segments.length - 1 : above - 1;
    const needed = this.#segments[Math.max(kept, 0)];
    if (needed !== undefined) this.#neededSequence = Math.max(this.#neededSequence, needed.sequence);
  }

  /**
   * Removes released segments, oldest first, while there are more than `keep`; 0 keeps all. `removed` is called for
   * each segment with its name and the result. It is not called again after a failure.
   */
  purge(keep: number, removed: (name: string, failure: DiskFailure | undefined) => void): void {
    const [oldest] = this.#segments;
    if (keep === 0 || oldest === undefined || this.#purging || this.#state !== 'open') return;
    if (this.#segments.length <= keep || oldest.sequence >= this.#neededSequence) return;
    this.#purging = true;
    this.#disk.remove(`${this.#directory}/${oldest.name}`, (failure) => {
      this.#purging = false;
      if (failure === undefined) this.#segments.shift();
      removed(oldest.name, failure);
      if (failure === undefined) this.purge(keep, removed);
    });
  }

  /** Writes what is left. Nothing may be appended afterwards. */
  close(closed: () => void): void {
    check(this.#state === 'open' || this.#state === 'failed', 'a log is closed once');
    this.#onClosed = closed;
    if (this.#state === 'failed') return this.#closeAfterFailure();
    this.#state = 'closing';
    this.#filling.mustSync = this.#filling.writer.at > 0;
    this.#pump();
  }

  #encode(batch: WalBatch): void {
    const encoder = this.#encoder;
    const { snapshot, entries, hardState } = batch;
    if (snapshot !== undefined) {
      encoder.snapshot(this.#nextWriter(), snapshot.metadata);
      this.#lastIndex = Math.max(this.#lastIndex, snapshot.metadata.index);
    }
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i];
      if (entry === undefined) break;
      check(entry.index <= this.#lastIndex + 1, 'the log has no gap, because no start could read past one');
      encoder.entry(this.#nextWriter(), entry);
      this.#lastIndex = entry.index;
    }
    if (hardState !== undefined) {
      check(hardState.commit <= this.#lastIndex, 'the log holds everything that it says is committed');
      encoder.hardState(this.#nextWriter(), hardState);
      this.#hardState = hardState;
    }
    this.#offset = this.#filling.offset + this.#filling.writer.at;
  }

  /** The writer for the next record. */
  #nextWriter(): Writer {
    const { writer, offset } = this.#filling;
    if (writer.at < (this.#sealed.length > 0 ? queuedRegionBytesMax : regionBytesMax)) return writer;
    this.#offset = offset + writer.at;
    this.#seal();
    return this.#filling.writer;
  }

  #seal(): void {
    this.#sealed.push(this.#filling);
    this.#filling = this.#newRegion();
  }

  #newRegion(): Region {
    const region = this.#spare.pop() ?? new Region();
    region.writer.reset();
    region.offset = this.#offset;
    region.batches = 0;
    region.mustSync = false;
    region.newSegment = undefined;
    return region;
  }

  #rollSegment(): void {
    if (this.#filling.writer.at > 0) this.#sealed.push(this.#filling);
    this.#offset = 0;
    const region = this.#newRegion();
    const sequence = this.#sequence + 1;
    const firstIndex = this.#lastIndex + 1;
    this.#sequence = sequence;
    region.newSegment = { name: segmentName(sequence, firstIndex), sequence, firstIndex };
    region.mustSync = true;
    const encoder = this.#encoder;
    encoder.crcRecord(region.writer);
    encoder.metadata(region.writer, this.#metadata);
    const { term, vote, commit } = this.#hardState;
    if (term !== 0 || vote !== 0n || commit !== 0) encoder.hardState(region.writer, this.#hardState);
    this.#offset = region.writer.at;
    this.#filling = region;
  }

  /** Passes the next region to the disk, if the disk is idle and there is one. */
  #pump(): void {
    if (this.#writing !== undefined || this.#state === 'failed' || this.#state === 'closed') return;
    if (this.#sealed.length === 0 && this.#filling.mustSync) this.#seal();
    const region = this.#sealed.shift();
    this.#writing = region;
    if (region === undefined) this.#finishClose();
    else if (region.newSegment !== undefined) this.#cut(region, region.newSegment);
    else this.#write(region);
  }

  #write(region: Region): void {
    const { writer, offset } = region;
    check(offset === this.#writtenTo, 'each write starts where the previous one ended');
    this.#isFileBusy = true;
    this.#file.write(writer.bytes, writer.at, offset, this.#written);
  }

  #onWritten(failure: DiskFailure | undefined): void {
    const region = this.#writing;
    this.#isFileBusy = false;
    if (failure !== undefined) this.#fail(failure);
    if (this.#state === 'failed' || region === undefined) return this.#closeAfterFailure();
    this.#writing = undefined;
    if (this.#barrier === region) this.#barrier = undefined;
    const { batches, writer } = region;
    this.#writtenTo = region.offset + writer.at;
    if (this.#spare.length < spareRegionsMax && writer.bytes.length <= 3 * regionBytesMax) this.#spare.push(region);
    // Start the next write before the batches of this one are processed.
    const end = this.#writtenTo;
    const bytes = writer.at;
    this.#pump();
    this.#preallocator.onLogWrite(end, bytes);
    if (batches > 0 && !this.#hasFailed()) this.#options.persisted(batches);
  }

  /**
   * Starts a new segment. The old one is truncated after its last record. The new one gets its name once its first
   * write is durable, so every file with a segment's name starts with a valid head.
   */
  #cut(region: Region, segment: Segment): void {
    const old = this.#file;
    this.#previous = old;
    const path = `${this.#directory}/${segment.name}`;
    const { writer } = region;
    const onNameDurable = this.#unlessFailed(() => {
      old.close();
      this.#previous = undefined;
      this.#segments.push(segment);
      this.#onWritten(undefined);
    });
    const begin = this.#unlessFailed(() =>
      this.#preallocator.take((file) => {
        this.#file = file;
        const renamed = this.#unlessFailed(() => this.#disk.syncDirectory(this.#directory, onNameDurable));
        const written = this.#unlessFailed(() => this.#disk.rename(file.path, path, renamed));
        this.#isFileBusy = true;
        file.write(writer.bytes, writer.at, 0, written);
      }),
    );
    this.#isFileBusy = true;
    // After a crash the old segment may still be the last. If it is short, it needs an end marker, or it reads as
    // damaged.
    const length = this.#writtenTo + (this.#writtenTo < this.#segmentBytes ? frameHeaderBytes : 0);
    if (old.sizeBytes > length) old.truncate(length, begin);
    else begin(undefined);
  }

  #unlessFailed(next: () => void): Done {
    return (failure) => {
      this.#isFileBusy = false;
      if (failure !== undefined) this.#fail(failure);
      if (this.#state === 'failed') this.#closeAfterFailure();
      else next();
    };
  }

  #fail(failure: DiskFailure): void {
    const isAbandoned = this.#options.isAbandoned?.(failure) === true;
    const isSurvivable = isAbandoned || failure.code === 'ENOENT';
    if (this.#state === 'failed' && (isSurvivable || !this.#isFailureSurvivable)) return;
    this.#state = 'failed';
    this.#isFailureSurvivable = isSurvivable;
    if (!isAbandoned) this.#options.failed(failure);
    this.#closeAfterFailure();
  }

  /** Completes a pending `close` after a survivable failure. Drops unwritten batches, which were never reported. */
  #closeAfterFailure(): void {
    const closed = this.#onClosed;
    if (!this.#isFailureSurvivable || this.#isFileBusy || closed === undefined) return;
    this.#onClosed = undefined;
    if (this.#previous !== this.#file) this.#previous?.close();
    this.#file.close();
    this.#preallocator.close();
    closed();
  }

  #hasFailed(): boolean {
    return this.#state === 'failed';
  }

  #reportIdleBatches(): void {
    const batches = this.#idleBatches;
    this.#idleBatches = 0;
    if (this.#state !== 'failed' && batches > 0) this.#options.persisted(batches);
  }

  /** Called when nothing is left to write. */
  #finishClose(): void {
    if (this.#state !== 'closing') return;
    this.#state = 'closed';
    this.#file.close();
    this.#preallocator.close();
    this.#onClosed?.();
  }
}
