/**
 * The stream that carries a leader's log to a follower, known as `msgappv2` in etcd:
 *
 *     0                                                        link heartbeat
 *     1 | u64 count | count x (u64 size | Entry) | u64 commit  entries that follow the previous append
 *     2 | u64 size | Message                                   any other append
 *
 * Both ends remember the term and the last index that was sent, so the usual append omits them. Numbers are big-endian.
 */
import type { Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import type { Writer } from '../proto/writer.js';
import { decodeEntry, decodeMessage, entrySize, messageSize, writeEntry, writeMessage } from '../raftpb/codec.js';
import { type Entry, type Message, messageType } from '../raftpb/types.js';
import { ChunkReader, readUint64 } from './chunk-reader.js';
import {
  messageBytesMax,
  type StreamDecoder,
  type StreamEncoder,
  type StreamError,
  writeUint64,
} from './message-stream.js';
import { indexMax, isValidMessage } from './validate.js';

const kind = { heartbeat: 0, entries: 1, message: 2 } as const;
const numberBytes = 8;

export class AppendEncoder implements StreamEncoder {
  #term = 0;
  #index = 0;

  write(to: Writer, message: Message): void {
    const { entries, term } = message;
    if (message.index === this.#index && message.logTerm === this.#term && term === this.#term) {
      to.byte(kind.entries);
      writeUint64(to, entries.length);
      for (const entry of entries) {
        const size = entrySize(entry);
        to.reserve(numberBytes + size);
        writeUint64(to, size);
        writeEntry(to, entry);
      }
      writeUint64(to, message.commit);
      this.#index += entries.length;
      return;
    }
    const size = messageSize(message);
    to.reserve(1 + numberBytes + size);
    to.byte(kind.message);
    writeUint64(to, size);
    writeMessage(to, message);
    this.#term = term;
    this.#index = message.index + entries.length;
  }

  writeHeartbeat(to: Writer): void {
    to.byte(kind.heartbeat);
  }
}

type State = 'kind' | 'count' | 'size' | 'entry' | 'commit' | 'messageSize' | 'message';

export class AppendDecoder implements StreamDecoder {
  error: StreamError | undefined;
  readonly #input = new ChunkReader();
  readonly #local: MemberId;
  readonly #remote: MemberId;
  #state: State = 'kind';
  #term = 0;
  #index = 0;
  /** The append being received: number of entries still to come, total size so far, and size of the next entry. */
  #entriesLeft = 0;
  #totalBytes = 0;
  #size = 0;
  #entries: Entry[] = [];

  constructor(local: MemberId, remote: MemberId) {
    this.#local = local;
    this.#remote = remote;
  }

  add(chunk: Bytes, start: number, end: number, isBorrowed = false): void {
    this.#input.add(chunk, start, end, isBorrowed);
  }

  /** Returns the next message. The data of its entries are views into the chunk, unless that is borrowed. */
  next(): Message | undefined {
    while (this.error === undefined && this.#input.take(this.#neededBytes())) {
      const message = this.#step();
      if (message !== undefined) return message;
    }
    return undefined;
  }

  #neededBytes(): number {
    if (this.#state === 'kind') return 1;
    return this.#state === 'entry' || this.#state === 'message' ? this.#size : numberBytes;
  }

  /** Processes the bytes that were just taken. */
  #step(): Message | undefined {
    if (this.#state === 'entry' || this.#state === 'message') this.#input.keep();
    const { bytes, start } = this.#input;
    switch (this.#state) {
      case 'kind':
        return this.#readKind(bytes[start] as number);
      case 'count':
        this.#entriesLeft = readUint64(bytes, start);
        this.#totalBytes = 0;
        this.#entries = [];
        this.#state = this.#entriesLeft === 0 ? 'commit' : 'size';
        return undefined;
      case 'size':
        return this.#setSize(readUint64(bytes, start), 'entry');
      case 'entry':
        return this.#onEntry(decodeEntry(bytes, start, start + this.#size));
      case 'commit':
        return this.#complete(readUint64(bytes, start));
      case 'messageSize':
        this.#totalBytes = 0;
        return this.#setSize(readUint64(bytes, start), 'message');
      case 'message':
        return this.#onMessage(decodeMessage(bytes, start, start + this.#size));
    }
  }

  #readKind(code: number): undefined {
    if (code === kind.entries) this.#state = 'count';
    else if (code === kind.message) this.#state = 'messageSize';
    else if (code !== kind.heartbeat) this.#fail('malformed');
  }

  #setSize(size: number, state: State): undefined {
    this.#size = size;
    this.#totalBytes += size;
    this.#state = state;
    if (this.#totalBytes > messageBytesMax) this.#fail('tooLarge');
  }

  /** Adds an entry to the current append. The compact form requires consecutive indexes in the current term. */
  #onEntry(entry: Entry | number): undefined {
    if (typeof entry === 'number' || entry.index !== this.#index + 1 || entry.term !== this.#term) {
      return this.#fail('malformed');
    }
    this.#index++;
    this.#entries.push(entry);
    this.#state = --this.#entriesLeft === 0 ? 'commit' : 'size';
  }

  #complete(commit: number): Message | undefined {
    if (Math.max(commit, this.#index) > indexMax) return this.#fail('malformed');
    const entries = this.#entries;
    this.#entries = [];
    this.#state = 'kind';
    return {
      type: messageType.app,
      to: this.#local,
      from: this.#remote,
      term: this.#term,
      logTerm: this.#term,
      index: this.#index - entries.length,
      entries,
      commit,
      vote: 0n as MemberId,
      snapshot: undefined,
      reject: false,
      rejectHint: 0,
      context: undefined,
      responses: [],
    };
  }

  #onMessage(message: Message | number): Message | undefined {
    this.#state = 'kind';
    if (typeof message === 'number' || !isValidMessage(message)) return this.#fail('malformed');
    this.#term = message.term;
    this.#index = message.index + message.entries.length;
    return message;
  }

  #fail(error: StreamError): undefined {
    this.error = error;
  }
}
