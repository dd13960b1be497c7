/** One stream of a connection: its flow-control windows, which sides have ended it, and the bytes queued to send. */
import type { Bytes } from '../../base/bytes.js';
import type { RepeatedBlock } from './hpack-encoder.js';

export class Stream {
  /** Bytes that this side may still send. Negative after the peer has reduced its initial window. */
  sendWindow = 0;
  /** Bytes that the peer may still send. */
  receiveWindow = 0;
  /** Bytes that have been consumed, but not yet granted to the peer again by a WINDOW_UPDATE. */
  owedBytes = 0;
  /** This side has sent END_STREAM or RST_STREAM. */
  localClosed = false;
  /** The peer has sent END_STREAM or RST_STREAM. */
  remoteClosed = false;
  /** Both sides have ended the stream, and the connection has removed it. */
  closed = false;

  /**
   * The send queue. Unsent data begins at byte `queueOffset` of the chunk `queue[queueHead]`. An empty chunk marks a
   * frame boundary.
   */
  queue: Bytes[] = noChunks;
  queueHead = 0;
  queueOffset = 0;
  queuedBytes = 0;
  /** What ends the stream once the queue is empty: trailers, or END_STREAM on the last DATA frame. */
  pendingEnd: RepeatedBlock | 'data' | undefined = undefined;
  /** Set when `writable` has returned false, so that `drained` is called later. */
  drainWanted = false;
  /** While bytes are queued: the time at which the stream last sent data or began to wait. */
  waitingSinceMs = 0;

  /** RFC 9113, 8.1.1: bytes of the body still expected according to `content-length`, or -1. */
  contentLength = -1;
  openedMs = 0;
  /** True once the stream has carried a real request. `FloodGuard` then does not charge for canceling it. */
  isCancelFree = false;

  /** The stream ID. On a client, it is 0 while the call is queued for a stream. */
  id: number;

  constructor(id: number) {
    this.id = id;
  }
}

/** Shared by all streams with an empty queue. Never modified. */
const noChunks: Bytes[] = [];

/** Discards everything queued in the stream. */
export function dropQueue(stream: Stream): void {
  stream.queue = noChunks;
  stream.queueHead = 0;
  stream.queueOffset = 0;
  stream.queuedBytes = 0;
  stream.pendingEnd = undefined;
}

/** Returns a queue that belongs to this stream alone, so that the caller can push to it. */
export function mutableQueue(stream: Stream): Bytes[] {
  if (stream.queue === noChunks) stream.queue = [];
  return stream.queue;
}
