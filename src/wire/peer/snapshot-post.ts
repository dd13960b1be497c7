/** Reads the body of a POST request with a snapshot: `u64 length | Message`, then the database. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { decodeMessage } from '../raftpb/codec.js';
import type { Message } from '../raftpb/types.js';
import { ChunkReader, readUint64 } from './chunk-reader.js';
import type { StreamFault } from './message-stream.js';
import { isValidMessage } from './validate.js';

/** Source: etcd `snapshotLimitByte`. The database that follows the message may have any length. */
export const snapshotMessageBytesMax = 64 * 1024 * 1024;
const lengthBytes = 8;

export class SnapshotPostReader {
  fault: StreamFault | undefined;
  /** Undefined until the whole message has arrived. The database begins after it. */
  message: Message | undefined;
  messageBytes = 0;
  readonly #intake = new ChunkReader();
  #length = -1;

  /** Whether a length or a message has arrived in part. */
  get midway(): boolean {
    return this.#intake.waitingBytes > 0;
  }

  /** Adds a chunk, and returns the part of it that belongs to the database. */
  add(chunk: Bytes): Bytes {
    if (this.message !== undefined) return chunk;
    const intake = this.#intake;
    intake.add(chunk, 0, chunk.length);
    this.#readMessage(intake);
    if (this.message === undefined) return noBytes;
    const rest = intake.takeSome(chunk.length);
    return intake.bytes.subarray(intake.start, intake.start + rest);
  }

  #readMessage(intake: ChunkReader): void {
    if (this.fault !== undefined) return;
    if (this.#length < 0) {
      if (!intake.take(lengthBytes)) return;
      this.#length = readUint64(intake.bytes, intake.start);
      if (this.#length > snapshotMessageBytesMax) {
        this.fault = 'tooLarge';
        return;
      }
    }
    if (!intake.take(this.#length)) return;
    const message = decodeMessage(intake.bytes, intake.start, intake.start + this.#length);
    if (typeof message === 'number' || !isValidMessage(message)) this.fault = 'malformed';
    else {
      this.message = message;
      this.messageBytes = this.#length;
    }
  }
}
