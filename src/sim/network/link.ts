/** The two ways to send a message over a link: in a stream, or as a separate HTTP POST (rafthttp's pipeline). */
import { check } from '../../base/check.js';
import type { StreamDecoder, StreamEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import { decodeMessage, messageSize, writeMessage } from '../../wire/raftpb/codec.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { assert } from '../checkers/checker.js';
import type { Link } from './network.js';

/** A reader that receives nothing for this long closes its connection. */
const idleTimeoutMs = 5000;
/** A stream with more waiting bytes than this breaks. */
const waitingBytesMax = 1 << 20;
const postsMax = 64;

export interface StreamCodecs {
  readonly encoder: StreamEncoder;
  readonly decoder: StreamDecoder;
}

interface Chunk {
  readonly bytes: Uint8Array;
  readonly dueMs: number;
}

export class Stream {
  attachedSinceMs: number | undefined;
  readonly #link: Link;
  readonly #newCodecs: () => StreamCodecs;
  #codecs: StreamCodecs | undefined;
  readonly #out = new Writer(1024);
  #chunks: Chunk[] = [];
  #waitingBytes = 0;
  #flushing = false;
  #connecting = false;
  /** Incremented when the stream breaks, which cancels everything scheduled for the previous connection. */
  #epoch = 0;
  #hostEpochs = [0, 0];

  constructor(link: Link, newCodecs: () => StreamCodecs) {
    this.#link = link;
    this.#newCodecs = newCodecs;
  }

  get attached(): boolean {
    return this.#codecs !== undefined;
  }

  /** Connects the stream. This needs both directions of the link, and a process at both ends. */
  connect(): void {
    if (this.#connecting || this.attached) return;
    this.#connecting = true;
    const { network, from, to } = this.#link;
    network.schedule.after(2 * this.#link.latencyMs() + network.random.below(200), () => {
      this.#connecting = false;
      if (from.epoch === 0 || to.epoch === 0) return;
      if (this.#link.blocked || network.isBlocked(to.id, from.id)) return;
      if (from.hasRemoved(to.id)) return to.deliver((host) => host.removedByPeer(from.id));
      this.#codecs = this.#newCodecs();
      this.#hostEpochs = [from.epoch, to.epoch];
      this.attachedSinceMs = network.schedule.nowMs;
    });
  }

  /** Breaks the stream. Everything in flight is lost. */
  break(): void {
    if (!this.attached) return;
    this.#epoch++;
    this.#codecs = undefined;
    this.attachedSinceMs = undefined;
    const lost = this.#chunks.length > 0 || this.#out.at > 0;
    this.#chunks = [];
    this.#waitingBytes = 0;
    this.#out.reset();
    this.#flushing = false;
    if (lost) this.#link.failed();
  }

  send(message: Message): void {
    const codecs = this.#codecs;
    check(codecs !== undefined, 'only a stream that is attached is written to');
    codecs.encoder.write(this.#out, message);
    if (this.#flushing) return;
    this.#flushing = true;
    const epoch = this.#epoch;
    const { schedule, random } = this.#link.network;
    schedule.after(random.below(300) / 1000, () => {
      if (this.#epoch === epoch) this.#flush();
    });
  }

  /** Sends the buffered bytes, split at random places as on a real connection. */
  #flush(): void {
    this.#flushing = false;
    const { random, schedule } = this.#link.network;
    const bytes = this.#out.copy();
    this.#out.reset();
    this.#waitingBytes += bytes.length;
    const dueMs = Math.max(this.#chunks.at(-1)?.dueMs ?? 0, schedule.nowMs + this.#link.latencyMs());
    for (let at = 0; at < bytes.length;) {
      const rest = bytes.length - at;
      const length = random.oneIn(3) ? 1 + random.below(rest) : rest;
      this.#chunks.push({ bytes: bytes.slice(at, at + length), dueMs });
      at += length;
    }
    this.#pumpAt(dueMs);
    if (this.#waitingBytes > waitingBytesMax) this.#breakAndReconnect();
  }

  #pumpAt(dueMs: number): void {
    const epoch = this.#epoch;
    const { schedule } = this.#link.network;
    schedule.after(Math.max(0, dueMs - schedule.nowMs), () => {
      if (this.#epoch === epoch) this.pump();
    });
  }

  /** Delivers the chunks that are due. On a blocked link they wait, but only until a timeout breaks the stream. */
  pump(): void {
    const link = this.#link;
    const { schedule } = link.network;
    if (this.#chunks.length === 0) return;
    if (link.blocked) {
      const epoch = this.#epoch;
      const sinceMs = this.#chunks[0]?.dueMs ?? 0;
      schedule.after(idleTimeoutMs, () => {
        if (this.#epoch === epoch && (this.#chunks[0]?.dueMs ?? schedule.nowMs) <= sinceMs) this.#breakAndReconnect();
      });
      return;
    }
    const epoch = this.#epoch;
    for (let chunk = this.#chunks[0]; chunk !== undefined && chunk.dueMs <= schedule.nowMs; chunk = this.#chunks[0]) {
      this.#chunks.shift();
      this.#waitingBytes -= chunk.bytes.length;
      if (link.lost || link.to.epoch !== this.#hostEpochs[1]) return this.#breakAndReconnect();
      this.#read(chunk.bytes);
      if (this.#epoch !== epoch) return;
    }
    const next = this.#chunks[0];
    if (next !== undefined) this.#pumpAt(next.dueMs);
  }

  #read(bytes: Uint8Array): void {
    const { decoder } = this.#codecs ?? {};
    if (decoder === undefined) return;
    decoder.add(bytes, 0, bytes.length);
    for (let message = decoder.next(); message !== undefined; message = decoder.next()) this.#link.arrive(message);
    assert(decoder.error === undefined, () => `a stream of ${this.#link.from.id.toString(16)} cannot be read`);
  }

  #breakAndReconnect(): void {
    this.break();
    this.connect();
  }
}

/** Sends messages as separate posts when no stream is connected. */
export class Post {
  readonly #link: Link;
  #inFlight = 0;

  constructor(link: Link) {
    this.#link = link;
  }

  send(message: Message): void {
    const link = this.#link;
    const { random, quality } = link.network;
    if (this.#inFlight === postsMax || link.to.epoch === 0) return link.failed();
    const writer = new Writer(messageSize(message));
    writeMessage(writer, message);
    const bytes = writer.copy();
    this.#inFlight++;
    this.#transmit(bytes, true);
    // Proposals never arrive twice, because a sender does not retry a post that may have arrived.
    const isDuplicated = quality.duplicateOneIn > 0 && random.oneIn(quality.duplicateOneIn);
    if (isDuplicated && message.type !== messageType.prop) this.#transmit(bytes.slice(), false);
  }

  #transmit(bytes: Uint8Array, isOriginal: boolean): void {
    const link = this.#link;
    const { schedule } = link.network;
    const epoch = link.to.epoch;
    schedule.after(2 * link.latencyMs(), () => {
      if (isOriginal) this.#inFlight--;
      if (link.blocked || link.lost || link.to.epoch !== epoch) return isOriginal ? link.failed() : undefined;
      const message = decodeMessage(bytes, 0, bytes.length);
      check(typeof message !== 'number', 'what was encoded can be decoded');
      link.arrive(message);
    });
  }
}
