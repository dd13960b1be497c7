/** The frames of WebSocket, server side. Source: RFC 6455, section 5. */
import type { Bytes } from '../../../base/bytes.js';
import { Writer } from '../../../wire/proto/writer.js';

export const opcode = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
export const closeCode = { normal: 1000, goingAway: 1001, protocolError: 1002, tooLarge: 1009 } as const;

const finalBit = 0x80;
const reservedBits = 0x70;
const maskBit = 0x80;
const maskBytes = 4;
const controlBytesMax = 125;
const keptBytesMax = 4096;
/** A length field of 126 or 127 means that the real length follows in two or eight bytes. */
const extendedLengthMin = 126;

export interface FrameSink {
  /** A complete message, of any number of frames. The bytes are valid during this call. */
  message(bytes: Bytes, start: number, end: number): void;
  ping(payload: Bytes): void;
  /** Called last, when the client closes the connection or violates the protocol. */
  closed(code: number, reason: string): void;
}

export class FrameReader {
  readonly #sink: FrameSink;
  readonly #messageBytesMax: number;
  #input = new Writer(256);
  /** The frames of the current message, joined. */
  #message = new Writer(256);
  #isInMessage = false;
  #isClosed = false;

  constructor(sink: FrameSink, messageBytesMax: number) {
    this.#sink = sink;
    this.#messageBytesMax = messageBytesMax;
  }

  add(bytes: Bytes, start: number, end: number): void {
    const input = this.#input;
    if (this.#isClosed) return;
    input.raw(bytes, start, end);
    let at = 0;
    for (let length = this.#frame(0); length > 0; length = this.#frame(at)) at += length;
    input.bytes.copyWithin(0, at, input.at);
    input.at -= at;
    // A socket may last for days, so it must not keep the buffers of its largest message.
    if (input.at === 0 && input.bytes.length > keptBytesMax) this.#input = new Writer(256);
    if (this.#message.at === 0 && this.#message.bytes.length > keptBytesMax) this.#message = new Writer(256);
  }

  /** The size of what has arrived of an incomplete message. */
  get bufferedBytes(): number {
    return this.#input.at + this.#message.at;
  }

  /** Handles the frame at `at`. Returns its length, or 0 if it is incomplete or the reader is closed. */
  #frame(at: number): number {
    const { bytes, at: end } = this.#input;
    if (this.#isClosed || end - at < 2) return 0;
    const [first, second] = [bytes[at] as number, bytes[at + 1] as number];
    const shortLength = second & ~maskBit;
    const extraBytes = shortLength < extendedLengthMin ? 0 : shortLength === extendedLengthMin ? 2 : 8;
    const reason = this.#validate(first, second);
    if (reason !== undefined) return this.#close(closeCode.protocolError, reason);
    const payloadAt = at + 2 + extraBytes + maskBytes;
    if (end < payloadAt) return 0;
    const length = extraBytes === 0 ? shortLength : bigEndian(bytes, at + 2, extraBytes);
    if (this.#message.at + length > this.#messageBytesMax) return this.#close(closeCode.tooLarge, '');
    if (end < payloadAt + length) return 0;
    for (let i = 0; i < length; i++) {
      bytes[payloadAt + i] = (bytes[payloadAt + i] as number) ^ (bytes[payloadAt - maskBytes + (i & 3)] as number);
    }
    this.#dispatch(first, bytes, payloadAt, payloadAt + length);
    return payloadAt + length - at;
  }

  /** Returns a protocol error in Gorilla's words, which etcd sends as the close reason. */
  #validate(first: number, second: number): string | undefined {
    const code = first & 0xf;
    const isControl = code >= opcode.close;
    if ((first & reservedBits) !== 0) return 'RSV set';
    if (isControl && (second & ~maskBit) > controlBytesMax) return 'len > 125 for control';
    if (isControl && (first & finalBit) === 0) return 'FIN not set on control';
    if (code > opcode.pong || (code > opcode.binary && !isControl)) return `bad opcode ${code}`;
    if (code === opcode.continuation && !this.#isInMessage) return 'continuation after FIN';
    if (code !== opcode.continuation && !isControl && this.#isInMessage) return 'data before FIN';
    return (second & maskBit) === 0 ? 'bad MASK' : undefined;
  }

  #dispatch(first: number, bytes: Bytes, start: number, end: number): void {
    switch (first & 0xf) {
      case opcode.ping:
        return this.#sink.ping(bytes.slice(start, end));
      case opcode.pong:
        return;
      case opcode.close:
        this.#close(end - start < 2 ? closeCode.normal : bigEndian(bytes, start, 2), '');
        return;
      default:
        this.#message.raw(bytes, start, end);
        this.#isInMessage = (first & finalBit) === 0;
        if (this.#isInMessage) return;
        this.#sink.message(this.#message.bytes, 0, this.#message.at);
        this.#message.reset();
    }
  }

  #close(code: number, reason: string): 0 {
    this.#isClosed = true;
    this.#sink.closed(code, reason);
    return 0;
  }
}

function bigEndian(bytes: Bytes, start: number, count: number): number {
  let value = 0;
  for (let i = 0; i < count; i++) value = value * 256 + (bytes[start + i] as number);
  return value;
}

/** Encodes an unmasked server frame. If `length` exceeds that of `payload`, the caller must write the rest. */
export function frameOf(code: number, isFinal: boolean, payload: Bytes, length = payload.length): Bytes {
  const extraBytes = length < extendedLengthMin ? 0 : length < 0x1_0000 ? 2 : 8;
  const frame = new Uint8Array(2 + extraBytes + payload.length);
  frame[0] = code | (isFinal ? finalBit : 0);
  frame[1] = extraBytes === 0 ? length : extraBytes === 2 ? extendedLengthMin : extendedLengthMin + 1;
  for (let i = 0, rest = length; i < extraBytes; i++, rest = Math.floor(rest / 256))
    frame[1 + extraBytes - i] = rest % 256;
  frame.set(payload, 2 + extraBytes);
  return frame;
}
