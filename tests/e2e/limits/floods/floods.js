/**
 * The known floods. Each entry describes what one connection sends and how the server must end it.
 *
 * `frames(from)` returns the next batch, where `from` is the number of batches before it, or undefined if there are no
 * more. `ends` is the GOAWAY frame that the server must send. `says` is what it must send on a stream.
 *
 * A flood with `holds` is not ended. Instead, the memory that it takes from the server must be bounded.
 */
import { gzipSync } from 'node:zlib';
import { rawFrame, settingBytes, uint32Bytes } from '../../../../dist/wire/fixtures/raw-frames.js';
import { HpackEncoder } from '../../../../dist/wire/http2/hpack-encoder.js';
import { errorCode, flag, frameType, preface, settingId } from '../../../../dist/wire/http2/protocol.js';
import { block, data, longHeaders, prefix } from './call-frames.js';

const { calm, sizeError, settingsTimeout } = {
  calm: errorCode.enhanceYourCalm,
  sizeError: errorCode.frameSizeError,
  settingsTimeout: errorCode.settingsTimeout,
};
const hello = Buffer.concat([preface, rawFrame(frameType.settings, 0, 0)]);
const put = '/etcdserverpb.KV/Put';
const watch = '/etcdserverpb.Watch/Watch';

const putBlock = block(put);
const watchBlock = block(watch);
const open = (id, bytes = putBlock) => rawFrame(frameType.headers, flag.endHeaders, id, bytes);

/**
 * Returns batches of `count` frames. The argument of `frame` counts through all batches. Each batch is created once and
 * shared by all connections.
 */
function batches(count, frame) {
  const made = [];
  return (from) => {
    made[from] ??= Buffer.concat(Array.from({ length: count }, (_, i) => frame(from * count + i)));
    return made[from];
  };
}
/** Limits a flood to `count` batches. */
const upTo = (count, frames) => (from) => (from < count ? frames(from) : undefined);
/** Repeats the same batch, which is created only once. */
const same = (count, frame) => {
  const batch = Buffer.concat(new Array(count).fill(frame));
  return () => batch;
};
/** Sends `first` before the batches of another flood. */
const after = (first, frames) => (from) => (from === 0 ? Buffer.concat(first) : frames(from - 1));

/**
 * Each field takes 34 bytes in the header list but only five on the wire: 15 KB become 100 KB, and 60 KB become 400 KB.
 * The limit is 64 KB.
 */
const overCap = block(put, new Array(3_000).fill(['a', 'b']));
const farOverCap = block(put, new Array(12_000).fill(['a', 'b']));

/** Puts one entry of 3,000 bytes into the table. Each following byte refers to it again. */
function hpackBomb() {
  const encoder = new HpackEncoder();
  const bomb = { name: 'bomb', value: 'x'.repeat(3_000) };
  const first = encoder.encode([bomb]);
  const again = encoder.encode([bomb]);
  return Buffer.concat([putBlock, first, ...new Array(12_000).fill(again)]);
}
const hpack = hpackBomb();

/**
 * Twice the size limit, compressed to 4 KB. The server stops decompressing at its limit, so a larger bomb would cost it
 * no more.
 */
const gzipped = gzipSync(Buffer.alloc(4_194_304));
const gzipBlock = block(put, [['grpc-encoding', 'gzip']]);
const gzipBomb = Buffer.concat([prefix(gzipped.length, 1), gzipped]);
/** Its trailer claims that it holds a thousand bytes. */
const lyingBomb = Buffer.from(gzipBomb);
lyingBomb.writeUInt32LE(1_000, lyingBomb.length - 4);

function gzipCall(i, bomb) {
  const id = i * 2 + 1;
  const frames = [open(id, gzipBlock)];
  for (let at = 0; at < bomb.length; at += 16_384) {
    const last = at + 16_384 >= bomb.length;
    frames.push(data(id, bomb.subarray(at, at + 16_384), last ? flag.endStream : 0));
  }
  return Buffer.concat(frames);
}

const ended = (reason) => `GOAWAY ${calm} ${reason}`;

/** Floods that the server answers as fast as it reads them. */
const quick = {
  'rapid reset': {
    hello,
    frames: batches(100, (i) =>
      Buffer.concat([open(i * 2 + 1), rawFrame(frameType.rstStream, 0, i * 2 + 1, uint32Bytes(errorCode.cancel))]),
    ),
    ends: ended('too_many_resets'),
  },
  'server-provoked resets': {
    hello,
    frames: batches(100, (i) =>
      Buffer.concat([open(i * 2 + 1), rawFrame(frameType.windowUpdate, 0, i * 2 + 1, uint32Bytes(0x7fff_ffff))]),
    ),
    says: `reset ${errorCode.flowControlError}`,
    ends: ended('too_many_resets'),
  },
  'CONTINUATION, small': {
    hello,
    frames: after(
      [rawFrame(frameType.headers, 0, 1, Uint8Array.of(0x82))],
      same(100, rawFrame(frameType.continuation, 0, 1)),
    ),
    ends: ended('too_many_continuations'),
  },
  'CONTINUATION, large': {
    hello,
    frames: after(
      [rawFrame(frameType.headers, 0, 1)],
      same(4, rawFrame(frameType.continuation, 0, 1, new Uint8Array(16_384))),
    ),
    ends: ended('header block too large'),
  },
  PING: {
    hello,
    frames: same(1000, rawFrame(frameType.ping, 0, 0, new Uint8Array(8))),
    ends: ended('too_many_pings'),
  },
  SETTINGS: {
    hello,
    frames: same(1000, rawFrame(frameType.settings, 0, 0, settingBytes(settingId.initialWindowSize, 65_535))),
    ends: ended('too_many_frames'),
  },
  'empty DATA': {
    hello,
    frames: after([open(1)], same(1000, data(1, new Uint8Array(0), 0))),
    ends: ended('too_many_frames'),
  },
  'DATA on a call that was answered': {
    hello,
    frames: after([open(1, block('/no.such/Method'))], same(1000, data(1, new Uint8Array(1), 0))),
    ends: ended('too_many_frames'),
  },
  PRIORITY: {
    hello,
    frames: same(1000, rawFrame(frameType.priority, 0, 9, Uint8Array.of(0, 0, 0, 3, 0))),
    ends: ended('too_many_frames'),
  },
  WINDOW_UPDATE: {
    hello,
    frames: same(1000, rawFrame(frameType.windowUpdate, 0, 0, uint32Bytes(1))),
    ends: ended('too_many_frames'),
  },
  'header lists over the cap': {
    hello,
    frames: upTo(
      500,
      batches(1, (i) => longHeaders(i * 2 + 1, overCap)),
    ),
    says: `reset ${sizeError}`,
    ends: ended('too_many_resets'),
  },
  'header lists far over the cap': {
    hello,
    frames: upTo(
      500,
      batches(1, (i) => longHeaders(i * 2 + 1, farOverCap)),
    ),
    ends: ended('header list too large'),
  },
  'HPACK bomb': {
    hello,
    frames: upTo(
      500,
      batches(1, (i) => longHeaders(i * 2 + 1, hpack)),
    ),
    ends: ended('header list too large'),
  },
  'gzip bomb': {
    hello,
    frames: upTo(
      100,
      batches(1, (i) => gzipCall(i, gzipBomb)),
    ),
    says: 'status 8',
    ends: ended('too_many_resets'),
  },
  'gzip bomb with a false length': {
    hello,
    frames: upTo(
      100,
      batches(1, (i) => gzipCall(i, lyingBomb)),
    ),
    says: 'status 8',
    ends: ended('too_many_resets'),
  },
  // No library could send the announced message.
  'length prefix over the cap': {
    hello,
    frames: batches(50, (i) => Buffer.concat([open(i * 2 + 1), data(i * 2 + 1, prefix(0xffff_ffff), 0)])),
    says: 'status 8',
    ends: ended('too_many_resets'),
  },
  // The first few could be an application's mistake.
  'messages just over the cap': {
    hello,
    frames: batches(50, (i) => Buffer.concat([open(i * 2 + 1), data(i * 2 + 1, prefix(2_097_153), 0)])),
    says: 'status 8',
    ends: ended('too_many_resets'),
  },
  // A thousand messages announce 1.5 MB each and never send it. The server may only allocate memory for the five bytes
  // that have arrived.
  'length prefix without a message': {
    hello,
    frames: upTo(
      20,
      batches(50, (i) => Buffer.concat([open(i * 2 + 1), data(i * 2 + 1, prefix(1_500_000), 0)])),
    ),
    holds: true,
  },
};

/** WatchRequest{create_request{key: "\0", range_end: "\0"}} watches every key. */
const watchAll = Buffer.concat([prefix(8), Uint8Array.of(0x0a, 6, 0x0a, 1, 0, 0x12, 1, 0)]);

/** Sends one byte per batch. */
const dribble = (bytes) => (from) => bytes.subarray(from, from + 1);

/** Floods that exploit timeouts. They are started once, and checked when the server's timeout has passed. */
const slow = {
  'slow preface': {
    // Just enough to identify the connection as HTTP/2.
    hello: preface.subarray(0, 4),
    frames: dribble(preface.subarray(4)),
    everyMs: 1_000,
    ends: `GOAWAY ${settingsTimeout} no preface in time`,
    connections: 100,
  },
  // Too short to tell HTTP/2 from HTTP/1.1, so the server cannot send a reason in either protocol.
  silence: { hello: Uint8Array.of(0x50), frames: () => undefined, ends: 'closed', connections: 100 },
  'slow headers': {
    hello: Buffer.concat([hello, rawFrame(frameType.headers, 0, 1, Uint8Array.of(0x82))]),
    frames: dribble(Buffer.concat([rawFrame(frameType.continuation, 0, 1, putBlock)])),
    everyMs: 1_000,
    ends: ended('headers too slow'),
    connections: 100,
  },
  // A watcher may be as slow as it likes, because the server does not buffer events that it does not accept.
  'zero window held on a watch': {
    hello: Buffer.concat([preface, rawFrame(frameType.settings, 0, 0, settingBytes(settingId.initialWindowSize, 0))]),
    frames: upTo(
      1,
      batches(5, (i) => Buffer.concat([open(i * 2 + 1, watchBlock), data(i * 2 + 1, watchAll, 0)])),
    ),
    holds: true,
    connections: 20,
  },
};

export const floods = { quick, slow };
