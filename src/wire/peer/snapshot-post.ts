/** Reads the body of a POST request with a snapshot: `u64 length | Message`, then the database. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { decodeMessage } from '../raftpb/codec.js';
import type { Message } from '../raftpb/types.js';
import { ChunkReader, readUint64 } from './chunk-reader.js';
import type { StreamError } from './message-stream.js';
import { isValidMessage } from './validate.js';

/** Source: etcd `snapshotLimitByte`. The database that follows the message may have any length. */
export const snapshotMessageBytesMax = 64 * 1024 * 1024;
const lengthBytes = 8;

export class SnapshotPostReader {
  error: StreamError | undefined;
  /** Undefined until the complete message has arrived. The database begins after it. */
  message: Message | undefined;
  messageBytes = 0;
  readonly #input = new ChunkReader();
  #length = -1;

  /** Whether an incomplete length prefix or message is buffered. */
  get hasPartialInput(): boolean {
    return this.#input.unreadBytes > 0;
  }

  /** Adds a chunk, and returns the part of it that belongs to the database. */
  add(chunk: Bytes): Bytes {
    if (this.message !== undefined) return chunk;
    const input = this.#input;
    input.add(chunk, 0, chunk.length);
    this.#readMessage(input);
    if (this.message === undefined) return noBytes;
    const rest = input.takeSome(chunk.length);
    return input.bytes.subarray(input.start, input.start + rest);
  }

  #readMessage(input: ChunkReader): void {
    if (this.error !== undefined) return;
    if (this.#length < 0) {
      if (!input.take(lengthBytes)) return;
      this.#length = readUint64(input.bytes, input.start);
      if (this.#length > snapshotMessageBytesMax) {
        this.error = 'tooLarge';
        return;
      }
    }
    if (!input.take(this.#length)) return;
    const message = decodeMessage(input.bytes, input.start, input.start + this.#length);
    if (typeof message === 'number' || !isValidMessage(message)) this.error = 'malformed';
    else {
      this.message = message;
      this.messageBytes = this.#length;
    }
  }
}
