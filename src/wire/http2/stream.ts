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
   * The chunks from `queueHead` on wait to be sent, except for the first `queueOffset` bytes of the first one. An empty
   * chunk marks the start of a frame.
   */
  queue: Bytes[] = noChunks;
  queueHead = 0;
  queueOffset = 0;
  queuedBytes = 0;
  /** What ends the stream once the queue is empty: trailers, or END_STREAM on the last DATA frame. */
  pendingEnd: RepeatedBlock | 'data' | undefined = undefined;
  /** The user was told that the stream is not writable, and waits for `drained`. */
  drainWanted = false;
  /** While bytes are queued: the time at which the stream last sent data or began to wait. */
  waitingSinceMs = 0;

  /** RFC 9113, 8.1.1: bytes of the body still expected according to `content-length`, or -1. */
  contentLength = -1;
  openedMs = 0;
  /** The stream has carried a real request, so canceling it is no sign of a flood. */
  isServed = false;

  /** 0 while a client's call waits for permission to open its stream. */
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
export function ownQueue(stream: Stream): Bytes[] {
  if (stream.queue === noChunks) stream.queue = [];
  return stream.queue;
}
