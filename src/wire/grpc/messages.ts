/**
 * Framing of gRPC messages within a stream's data:
 *
 *     +------------+-----------------+=========+
 *     | compressed | length, 32 bits | message |
 *     +------------+-----------------+=========+
 *
 * As in grpc-go, each message begins a new DATA frame. Erlang's client takes at most one message from a frame.
 */
import type { Bytes } from '../../base/bytes.js';
import { flag, frameHeaderBytes, frameType, writeFrameHeader, writeUint32 } from '../http2/protocol.js';
import { copyBytes, type Sender } from '../http2/sender.js';
import type { Stream } from '../http2/stream.js';

export const messagePrefixBytes = 5;

/** Writes the prefix of an uncompressed message, and returns the offset of the message. */
export function writePrefix(bytes: Bytes, at: number, length: number): number {
  bytes[at] = 0;
  writeUint32(bytes, at + 1, length);
  return at + messagePrefixBytes;
}

/** Sends `message[start, end)`, and queues what flow control blocks. `owned` bytes may be queued without a copy. */
export function sendMessage<S extends Stream>(
  sender: Sender<S>,
  stream: S,
  message: Bytes,
  start: number,
  end: number,
  owned: boolean,
  last: boolean,
): void {
  const length = end - start + messagePrefixBytes;
  if (sender.canSend(stream, length)) {
    const kind = (frameType.data << 8) | (last ? flag.endStream : 0);
    const at = sender.output.reserve(frameHeaderBytes + length);
    const bytes = sender.output.bytes;
    const from = writePrefix(bytes, writeFrameHeader(bytes, at, length, kind, stream.id), end - start);
    copyBytes(bytes, from, message, start, end);
    sender.output.length = from + end - start;
    sender.sent(stream, length);
    return;
  }
  let left = length - sendFrames(sender, stream, message, start, end);
  if (left === 0 && last) sender.end(stream, 'data');
  if (left === 0) return;
  sender.beginFrame(stream);
  if (left === length) {
    const isShort = end - start <= 1024;
    const head = new Uint8Array(isShort ? length : messagePrefixBytes);
    copyBytes(head, writePrefix(head, 0, end - start), message, start, isShort ? end : start);
    sender.enqueue(stream, head);
    left -= head.length;
  }
  if (owned) sender.enqueue(stream, message.subarray(end - left, end));
  else sender.enqueueCopy(stream, message, end - left, end);
  if (last) stream.pendingEnd = 'data';
  sender.pumpStream(stream);
}

/**
 * Sends as much of a message as is possible now, frame by frame, directly from the caller's bytes. Returns the number
 * of bytes sent, including the prefix. This way a large response costs one copy, into reused memory. The first frame
 * always contains more than the prefix.
 */
function sendFrames<S extends Stream>(
  sender: Sender<S>,
  stream: S,
  message: Bytes,
  start: number,
  end: number,
): number {
  const { output } = sender;
  const length = end - start + messagePrefixBytes;
  let sent = 0;
  for (;;) {
    const frame = Math.min(sender.sendableBytes(stream), length - sent);
    if (frame <= messagePrefixBytes && (sent === 0 || frame === 0)) return sent;
    const at = output.reserve(frameHeaderBytes + frame);
    let to = writeFrameHeader(output.bytes, at, frame, frameType.data << 8, stream.id);
    const until = to + frame;
    if (sent === 0) to = writePrefix(output.bytes, to, end - start);
    const from = sent === 0 ? start : start + sent - messagePrefixBytes;
    copyBytes(output.bytes, to, message, from, from + until - to);
    output.length = until;
    sender.sent(stream, frame);
    sent += frame;
  }
}
