/** The settings that both sides send at the start of a connection, and may change later (RFC 9113, 6.5). */

import type { Bytes } from '../../base/bytes.js';
import { readUint32 } from '../../base/bytes.js';
import type { ConnectionLimits } from './limits.js';
import { errorCode, frameBytesMax, settingId, windowBytesDefault, windowBytesMax } from './protocol.js';
import type { Sender } from './sender.js';
import type { Stream } from './stream.js';
import type { Streams } from './streams.js';

/** The settings that we send. Settings with their default value are left out. */
export function ownSettings(limits: ConnectionLimits, isServer: boolean): readonly (readonly [number, number])[] {
  const pairs: [number, number][] = [[settingId.maxHeaderListSize, limits.headerListBytesMax]];
  if (!isServer) pairs.push([settingId.enablePush, 0]);
  else if (limits.concurrentStreamsMax < 0xffff_ffff)
    pairs.push([settingId.maxConcurrentStreams, limits.concurrentStreamsMax]);
  if (limits.streamWindowBytes !== windowBytesDefault)
    pairs.push([settingId.initialWindowSize, limits.streamWindowBytes]);
  return pairs;
}

export interface SettingsError {
  readonly code: number;
  readonly reason: string;
}

export class PeerSettings<S extends Stream> {
  /** How many streams the peer accepts at once. Only clients use it. */
  streamsMax = Number.POSITIVE_INFINITY;
  readonly #sender: Sender<S>;
  readonly #streams: Streams<S>;

  constructor(sender: Sender<S>, streams: Streams<S>) {
    this.#sender = sender;
    this.#streams = streams;
  }

  /** Applies the payload of a frame up to the first invalid setting, and returns that setting's error. */
  apply(bytes: Bytes, start: number, end: number): SettingsError | undefined {
    for (let at = start; at < end; at += 6) {
      const id = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
      const error = this.#set(id, readUint32(bytes, at + 2));
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #set(id: number, value: number): SettingsError | undefined {
    switch (id) {
      case settingId.headerTableSize:
        this.#sender.encoder.limitTable(value);
        return undefined;
      case settingId.enablePush:
        return value > 1 ? { code: errorCode.protocolError, reason: 'ENABLE_PUSH must be 0 or 1' } : undefined;
      case settingId.maxConcurrentStreams:
        this.streamsMax = value;
        return undefined;
      case settingId.initialWindowSize:
        if (value <= windowBytesMax) return this.#setInitialWindow(value);
        return { code: errorCode.flowControlError, reason: 'initial window too large' };
      case settingId.maxFrameSize:
        // The value is only validated: our frames never exceed the smallest size that a peer may set.
        if (value >= frameBytesMax && value <= 0xff_ffff) return undefined;
        return { code: errorCode.protocolError, reason: 'MAX_FRAME_SIZE out of range' };
      default:
        return undefined;
    }
  }

  /** RFC 9113, 6.9.2: a new initial window changes the windows of all streams by the difference, even below zero. */
  #setInitialWindow(value: number): SettingsError | undefined {
    const delta = value - this.#sender.initialWindow;
    this.#sender.initialWindow = value;
    for (const stream of this.#streams.all()) {
      stream.sendWindow += delta;
      if (stream.sendWindow > windowBytesMax) return { code: errorCode.flowControlError, reason: 'window too large' };
    }
    return undefined;
  }
}
