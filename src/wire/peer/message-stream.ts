/**
 * The stream that carries messages of every type: `u64 length, big-endian | Message`, repeated.
 *
 * A link heartbeat is a heartbeat message without sender and recipient. It only shows that the connection is alive, so
 * it is not passed on.
 */

import type { Bytes } from '../../base/bytes.js';
import { writeUint64 as writeUint64At } from '../../base/bytes.js';
import { noMember } from '../../base/ids.js';
import type { Writer } from '../proto/writer.js';
import { decodeMessage, messageSize, writeMessage } from '../raftpb/codec.js';
import { type Message, messageType } from '../raftpb/types.js';
import { ChunkReader, readUint64 } from './chunk-reader.js';
import { isValidMessage } from './validate.js';

/** Longer messages are rejected. Source: etcd `readBytesLimit`. */
export const messageBytesMax = 512 * 1024 * 1024;

/** Why the rest of a stream cannot be read. */
export type StreamError = 'tooLarge' | 'malformed';

const lengthBytes = 8;

export function writeUint64(to: Writer, value: number): void {
  to.reserve(lengthBytes);
  writeUint64At(to.bytes, to.at, value);
  to.at += lengthBytes;
}

/** Encodes the messages of a stream. */
export interface StreamEncoder {
  write(to: Writer, message: Message): void;
  writeHeartbeat(to: Writer): void;
}

export class MessageEncoder implements StreamEncoder {
  write(to: Writer, message: Message): void {
    const size = messageSize(message);
    to.reserve(lengthBytes + size);
    writeUint64(to, size);
    writeMessage(to, message);
  }

  writeHeartbeat(to: Writer): void {
    writeUint64(to, 2);
    to.byte(0x08);
    to.byte(messageType.heartbeat);
  }
}

/** Decodes the chunks given to `add`. `next` returns undefined if it needs another chunk, or if `error` is set. */
export interface StreamDecoder {
  readonly error: StreamError | undefined;
  /** A borrowed chunk may be overwritten once `next` has returned undefined. */
  add(chunk: Bytes, start: number, end: number, isBorrowed?: boolean): void;
  next(): Message | undefined;
}

export class MessageDecoder implements StreamDecoder {
  error: StreamError | undefined;
  readonly #input = new ChunkReader();
  readonly #bytesMax: number;
  /** Length of the message being received. Negative until the length has arrived. */
  #length = -1;

  constructor(bytesMax = messageBytesMax) {
    this.#bytesMax = bytesMax;
  }

  add(chunk: Bytes, start: number, end: number, isBorrowed = false): void {
    this.#input.add(chunk, start, end, isBorrowed);
  }

  /** Returns the next message. The data of its entries are views into the chunk, unless that is borrowed. */
  next(): Message | undefined {
    const input = this.#input;
    while (this.error === undefined) {
      if (this.#length < 0) {
        if (!input.take(lengthBytes)) return undefined;
        const length = readUint64(input.bytes, input.start);
        if (length > this.#bytesMax) return this.#fail('tooLarge');
        this.#length = length;
      }
      if (!input.take(this.#length)) return undefined;
      input.keep();
      const message = decodeMessage(input.bytes, input.start, input.start + this.#length);
      this.#length = -1;
      if (typeof message === 'number' || !isValidMessage(message)) return this.#fail('malformed');
      if (!isLinkHeartbeat(message)) return message;
    }
    return undefined;
  }

  #fail(error: StreamError): undefined {
    this.error = error;
  }
}

export function isLinkHeartbeat(message: Message): boolean {
  return message.type === messageType.heartbeat && message.from === noMember && message.to === noMember;
}
