/** Frames of a call, as sent by clients and attackers alike. */

import { rawFrame, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { HpackEncoder } from '../../../../dist/wire/http2/hpack-encoder.js';
import { flag, frameType } from '../../../../dist/wire/http2/protocol.js';

/** Returns a header block that does not use the compression table, so it is valid on every connection. */
export function block(path, more = []) {
  const usual = {
    ':method': 'POST',
    ':scheme': 'http',
    ':path': path,
    ':authority': 'localhost',
    'content-type': 'application/grpc',
    te: 'trailers',
  };
  const fields = [...Object.entries(usual), ...more].map(([name, value]) => ({ name, value, index: 'passing' }));
  return new HpackEncoder().encode(fields);
}

export const data = (id, bytes, flags = flag.endStream) => rawFrame(frameType.data, flags, id, bytes);
export const prefix = (length, compressed = 0) => Buffer.concat([Uint8Array.of(compressed), uint32Bytes(length)]);

/** Sends a header block in as many frames as it needs. */
export function longHeaders(id, bytes) {
  const whole = bytes.length <= 16_384;
  const frames = [rawFrame(frameType.headers, whole ? flag.endHeaders : 0, id, bytes.subarray(0, 16_384))];
  for (let at = 16_384; at < bytes.length; at += 16_384) {
    const last = at + 16_384 >= bytes.length;
    frames.push(rawFrame(frameType.continuation, last ? flag.endHeaders : 0, id, bytes.subarray(at, at + 16_384)));
  }
  return Buffer.concat(frames);
}
