/** Limits and timeouts of an HTTP/2 connection. */
import { type KeepaliveLimits, keepaliveDefaults } from './keepalive.js';
import { windowBytesDefault } from './protocol.js';

export interface ConnectionLimits {
  /** Number of streams that a client may have open at once. `Infinity` means no limit. */
  readonly concurrentStreamsMax: number;
  /** RFC 9113, 6.5.2: maximum size of a header list, uncompressed. An encoded header block may not be larger either. */
  readonly headerListBytesMax: number;
  /** Initial flow-control window that the peer gets for each stream. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** Time limit for the connection preface, and for a header block from its first byte to its last. */
  readonly handshakeTimeoutMs: number;
  /** Write timeout: resets a complete response that makes no progress, and closes a socket that stays blocked. */
  readonly stalledReplyMs: number;
  readonly keepalive: KeepaliveLimits;
}

export const connectionDefaults: ConnectionLimits = {
  concurrentStreamsMax: Number.POSITIVE_INFINITY,
  headerListBytesMax: 65_536,
  streamWindowBytes: windowBytesDefault,
  connectionWindowBytes: 16_777_216,
  handshakeTimeoutMs: 10_000,
  stalledReplyMs: 60_000,
  keepalive: keepaliveDefaults,
};

/** How far ahead of its peer a connection may buffer. A server's budget changes these while the connection runs. */
export interface SendLimits {
  /** A stream with this much queued data is not writable. */
  queueBytesMax: number;
  /** No stream sends data while this much output waits for the socket. */
  outputBytesMax: number;
}

export const defaultSendLimits: Readonly<SendLimits> = { queueBytesMax: 65_536, outputBytesMax: 262_144 };
