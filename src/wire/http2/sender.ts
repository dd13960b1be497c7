/**
 * The sending side of a connection. It writes frames to the output, as far as the peer's windows and the socket allow.
 *
 * Data that cannot be sent yet is queued in its stream. Queued streams are served round-robin, one frame each.
 *
 * Invariant: a stream with queued bytes or a pending end is in `#waiting`; `queuedBytes` is the sum over these streams.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { HpackEncoder, type RepeatedBlock } from './hpack-encoder.js';
import { defaultSendLimits } from './limits.js';
import { type ChunkPool, chunkBytes, Output } from './output.js';
import {
  flag,
  frameBytesMax,
  frameHeaderBytes,
  frameType,
  windowBytesDefault,
  windowBytesMax,
  writeFrameHeader,
  writeUint32,
} from './protocol.js';
import { dropQueue, mutableQueue, type Stream } from './stream.js';

/** A stream that its window blocks may keep buffers of this many times the bytes that it has left to send. */
const keptPerQueuedMax = 4;

export class Sender<S extends Stream> {
  readonly output: Output;
  readonly encoder = new HpackEncoder();
  limits = defaultSendLimits;
  /** The connection's flow-control window. */
  window = windowBytesDefault;
  /** Initial flow-control window of new streams. */
  initialWindow = windowBytesDefault;
  /** The socket currently accepts no more bytes. */
  blocked = false;
  /** Bytes queued in all streams. */
  queuedBytes = 0;
  /** Set with each HEADERS or DATA frame that is sent. It resets the peer's ping strikes (see `Keepalive`). */
  sentSincePing = false;
  nowMs = 0;
  /** When queued data of any stream was last sent. */
  dequeuedMs = 0;
  #dataFrames = 0;
  readonly #waiting = new Set<S>();
  /** Queued chunks that belong to the pool. */
  readonly #pooled = new Set<Bytes>();

  constructor(
    pool: ChunkPool,
    onNonEmpty: () => void,
    readonly events: { sentEnd(stream: S): void; drained(stream: S): void },
  ) {
    this.output = new Output(pool, onNonEmpty);
  }

  /** Whether `length` bytes can be sent now in a single frame, with nothing queued in the stream ahead of them. */
  canSend(stream: S, length: number): boolean {
    return (
      length <= stream.sendWindow &&
      length <= this.window &&
      length <= frameBytesMax &&
      stream.queuedBytes === 0 &&
      !this.blocked &&
      this.output.pendingBytes < this.limits.outputBytesMax
    );
  }

  /** Maximum length of a DATA frame that can be sent now. 0 if none can, or if queued bytes must go first. */
  sendableBytes(stream: S): number {
    if (stream.queuedBytes > 0 || !this.#canSendData()) return 0;
    return Math.max(0, Math.min(stream.sendWindow, this.window, frameBytesMax));
  }

  /** How much data can be sent now, in any number of frames. */
  readyBytes(stream: S): number {
    if (stream.queuedBytes > 0 || this.blocked) return 0;
    return Math.max(0, Math.min(stream.sendWindow, this.window, this.limits.outputBytesMax - this.output.pendingBytes));
  }

  /** Accounts for a DATA frame that the caller wrote after `canSend`. */
  sent(stream: S, length: number): void {
    stream.sendWindow -= length;
    this.window -= length;
    this.sentSincePing = true;
    this.#dataFrames++;
  }

  /** Returns the number of DATA frames sent since the last call. */
  takeDataFrameCount(): number {
    const frames = this.#dataFrames;
    this.#dataFrames = 0;
    return frames;
  }

  /** Whether more data may be queued for this stream. If not, `drained` is called once it may. */
  writable(stream: S): boolean {
    if (stream.queuedBytes < this.limits.queueBytesMax) return true;
    stream.drainWanted = true;
    return false;
  }

  /** Queues a chunk for the next `pump`. The sender keeps the chunk, so the caller must not modify it. */
  enqueue(stream: S, chunk: Bytes): void {
    if (chunk.length === 0) return;
    if (stream.queuedBytes === 0) stream.waitingSinceMs = this.nowMs;
    mutableQueue(stream).push(chunk);
    stream.queuedBytes += chunk.length;
    this.queuedBytes += chunk.length;
    this.#waiting.add(stream);
  }

  /** Marks a frame boundary: data queued from now on starts a new frame. */
  beginFrame(stream: S): void {
    if (stream.queuedBytes > 0) stream.queue.push(noBytes);
  }

  /** Like `enqueue`, for a chunk from the pool. The chunk returns to the pool after it has been sent. */
  enqueuePooled(stream: S, chunk: Bytes): void {
    this.#pooled.add(chunk);
    this.enqueue(stream, chunk);
  }

  /** Queues a copy of `bytes[start, end)`. It fills pooled chunks, because new buffers cause full garbage collections. */
  enqueueCopy(stream: S, bytes: Bytes, start: number, end: number): void {
    let at = start;
    for (; at + chunkBytes <= end; at += chunkBytes) {
      const chunk = this.output.pool.allocate();
      copyBytes(chunk, 0, bytes, at, at + chunkBytes);
      this.enqueuePooled(stream, chunk);
    }
    if (at < end) this.enqueue(stream, bytes.slice(at, end));
  }

  /** Replaces the stream's queued chunks by copies, so that the buffers that they are cut from can be freed. */
  copyQueued(stream: S): void {
    const { queue, queueHead } = stream;
    for (let i = queueHead; i < queue.length; i++) {
      const chunk = queue[i] as Bytes;
      if (chunk.length === 0) continue;
      const from = i === queueHead ? stream.queueOffset : 0;
      if (from === 0 && chunk.length === chunk.buffer.byteLength) continue;
      queue[i] = chunk.slice(from);
      this.#release(chunk);
    }
    stream.queueOffset = 0;
  }

  /** Replaces a chunk by a copy if some of it is still queued, so that its owner may reuse it. */
  copyIfQueued({ queue }: S, chunk: Bytes): void {
    const at = queue.lastIndexOf(chunk);
    if (at >= 0) queue[at] = chunk.slice();
  }

  #release(chunk: Bytes): void {
    if (this.#pooled.size > 0 && this.#pooled.delete(chunk)) this.output.pool.free(chunk);
  }

  /** Ends this side of the stream after everything queued has been sent. */
  end(stream: S, ending: RepeatedBlock | 'data'): void {
    if (stream.queuedBytes === 0) {
      this.#writeEnd(stream, ending);
      return;
    }
    stream.pendingEnd = ending;
    this.#waiting.add(stream);
  }

  #writeEnd(stream: S, ending: RepeatedBlock | 'data'): void {
    if (ending === 'data') {
      const at = this.output.reserve(frameHeaderBytes);
      this.output.length = writeFrameHeader(
        this.output.bytes,
        at,
        0,
        (frameType.data << 8) | flag.endStream,
        stream.id,
      );
    } else {
      this.headers(stream.id, ending.bytes(), true);
    }
    stream.localClosed = true;
    this.events.sentEnd(stream);
  }

  /** Writes a header block in as many frames as it needs. */
  headers(id: number, block: Bytes, endStream: boolean): void {
    this.sentSincePing = true;
    let from = 0;
    let kind: number = (frameType.headers << 8) | (endStream ? flag.endStream : 0);
    do {
      const length = Math.min(block.length - from, frameBytesMax);
      const last = from + length === block.length;
      const at = this.output.reserve(frameHeaderBytes + length);
      const payload = writeFrameHeader(this.output.bytes, at, length, last ? kind | flag.endHeaders : kind, id);
      copyBytes(this.output.bytes, payload, block, from, from + length);
      this.output.length = payload + length;
      from += length;
      kind = frameType.continuation << 8;
    } while (from < block.length);
  }

  /** Sends what the windows allow. A stream that has sent a frame moves to the end of the queue. */
  pump(): void {
    for (const stream of this.#waiting) {
      if (!this.#canSendData()) return;
      if (!this.#sendDataFrame(stream) || !this.#waiting.delete(stream)) continue;
      this.#waiting.add(stream);
    }
  }

  /** Like `pump`, for one stream. */
  pumpStream(stream: S): void {
    while (this.#canSendData() && this.#sendDataFrame(stream));
  }

  #canSendData(): boolean {
    return this.window > 0 && !this.blocked && this.output.pendingBytes < this.limits.outputBytesMax;
  }

  /** Sends one DATA frame of a waiting stream, and its end if nothing is left. Returns false if no data may be sent. */
  #sendDataFrame(stream: S): boolean {
    const length = nextFrameBytes(stream, Math.min(stream.queuedBytes, stream.sendWindow, this.window, frameBytesMax));
    if (length <= 0) return false;
    const last = length === stream.queuedBytes;
    const kind = (frameType.data << 8) | (last && stream.pendingEnd === 'data' ? flag.endStream : 0);
    const at = this.output.reserve(frameHeaderBytes + length);
    const payload = writeFrameHeader(this.output.bytes, at, length, kind, stream.id);
    this.#takeQueued(stream, payload, length);
    this.output.length = payload + length;
    this.queuedBytes -= length;
    this.sent(stream, length);
    stream.waitingSinceMs = this.dequeuedMs = this.nowMs;
    if (last) this.#onQueueEmpty(stream);
    else if (stream.sendWindow <= 0 && stream.queueOffset > keptPerQueuedMax * stream.queuedBytes)
      this.copyQueued(stream);
    if (stream.drainWanted && stream.queuedBytes <= this.limits.queueBytesMax / 2 && !stream.localClosed) {
      stream.drainWanted = false;
      this.events.drained(stream);
    }
    return true;
  }

  /** Moves the next `length` queued bytes to offset `at` of the output. */
  #takeQueued(stream: S, at: number, length: number): void {
    const { queue } = stream;
    for (let to = at; to < at + length;) {
      const chunk = queue[stream.queueHead] as Bytes;
      const take = Math.min(chunk.length - stream.queueOffset, at + length - to);
      copyBytes(this.output.bytes, to, chunk, stream.queueOffset, stream.queueOffset + take);
      to += take;
      stream.queueOffset += take;
      if (stream.queueOffset < chunk.length) break;
      this.#release(chunk);
      queue[stream.queueHead++] = noBytes;
      stream.queueOffset = 0;
    }
    stream.queuedBytes -= length;
    // Shortening the queue after every frame would take quadratic time for many small messages.
    if (stream.queueHead * 2 < queue.length) return;
    queue.splice(0, stream.queueHead);
    stream.queueHead = 0;
  }

  #onQueueEmpty(stream: S) {
    this.#waiting.delete(stream);
    const ending = stream.pendingEnd;
    dropQueue(stream);
    if (ending === undefined) return;
    if (ending !== 'data') return this.#writeEnd(stream, ending);
    stream.localClosed = true;
    this.events.sentEnd(stream);
  }

  /** Discards everything queued in a stream. */
  drop(stream: S): void {
    if (stream.queuedBytes === 0 && stream.pendingEnd === undefined) return;
    this.#waiting.delete(stream);
    this.queuedBytes -= stream.queuedBytes;
    for (const chunk of stream.queue) this.#release(chunk);
    dropQueue(stream);
  }

  /** Streams that wait to send. The connection checks them for stalled replies. */
  waiting(): Iterable<S> {
    return this.#waiting;
  }

  reset(id: number, code: number): void {
    this.#writeUint32Frame((frameType.rstStream << 8) | 0, id, code);
  }

  windowUpdate(id: number, increment: number): void {
    this.#writeUint32Frame((frameType.windowUpdate << 8) | 0, id, increment);
  }

  #writeUint32Frame(kind: number, id: number, value: number): void {
    const at = this.output.reserve(frameHeaderBytes + 4);
    const payload = writeFrameHeader(this.output.bytes, at, 4, kind, id);
    writeUint32(this.output.bytes, payload, value);
    this.output.length = payload + 4;
  }

  /** Sends the eight bytes of `data` that begin at `from`. */
  ping(data: Bytes, from: number, ack: boolean): void {
    const at = this.output.reserve(frameHeaderBytes + 8);
    const payload = writeFrameHeader(this.output.bytes, at, 8, (frameType.ping << 8) | (ack ? flag.ack : 0), 0);
    copyBytes(this.output.bytes, payload, data, from, from + 8);
    this.output.length = payload + 8;
  }

  settings(pairs: readonly (readonly [number, number])[]): void {
    const length = pairs.length * 6;
    const at = this.output.reserve(frameHeaderBytes + length);
    let to = writeFrameHeader(this.output.bytes, at, length, frameType.settings << 8, 0);
    for (const [id, value] of pairs) {
      this.output.bytes[to] = id >>> 8;
      this.output.bytes[to + 1] = id;
      writeUint32(this.output.bytes, to + 2, value);
      to += 6;
    }
    this.output.length = to;
  }

  settingsAck(): void {
    const at = this.output.reserve(frameHeaderBytes);
    this.output.length = writeFrameHeader(this.output.bytes, at, 0, (frameType.settings << 8) | flag.ack, 0);
  }

  goAway(lastId: number, code: number, debug: Bytes): void {
    const length = 8 + debug.length;
    const at = this.output.reserve(frameHeaderBytes + length);
    const payload = writeFrameHeader(this.output.bytes, at, length, frameType.goAway << 8, 0);
    writeUint32(this.output.bytes, payload, lastId);
    writeUint32(this.output.bytes, payload + 4, code);
    this.output.bytes.set(debug, payload + 8);
    this.output.length = payload + length;
  }

  /** Applies the peer's WINDOW_UPDATE for the connection. Returns false if the window would exceed its maximum. */
  grantConnection(increment: number): boolean {
    if (this.window + increment > windowBytesMax) return false;
    this.window += increment;
    this.pump();
    return true;
  }

  grantStream(stream: S, increment: number): boolean {
    if (stream.sendWindow + increment > windowBytesMax) return false;
    stream.sendWindow += increment;
    if (stream.queuedBytes > 0) this.pumpStream(stream);
    return true;
  }
}

/** Copies `from[start, end)` to offset `at`. Short copies use a loop, to avoid the overhead of `TypedArray.set`. */
export function copyBytes(to: Bytes, at: number, from: Bytes, start: number, end: number): void {
  if (end - start > 48) {
    to.set(start === 0 && end === from.length ? from : from.subarray(start, end), at);
    return;
  }
  for (let i = start, o = at; i < end; i++, o++) to[o] = from[i] as number;
}

/** Returns the number of queued bytes up to the next frame boundary, capped at `bytesMax` (at most `queuedBytes`). */
function nextFrameBytes({ queue, queueHead, queueOffset }: Stream, bytesMax: number): number {
  let bytes = -queueOffset;
  for (let at = queueHead; bytes < bytesMax && at < queue.length; at++) {
    const { length } = queue[at] as Bytes;
    if (length === 0 && bytes > 0) return bytes;
    bytes += length;
  }
  return bytesMax;
}
