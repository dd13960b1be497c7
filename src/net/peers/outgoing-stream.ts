/**
 * A stream that a peer opened to receive our messages. The messages of a turn leave in one write, as one chunk of an
 * HTTP body.
 *
 * While the peer is not reading, messages wait unencoded. Their entries are shared with the log, so they need no extra
 * memory.
 */

import type { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { idToHex } from '../../base/ids.js';
import type { StreamEncoder } from '../../wire/peer/message-stream.js';
import { Writer } from '../../wire/proto/writer.js';
import { type Message, messageType } from '../../wire/raftpb/types.js';
import { writeChunk } from '../accepted-socket.js';
import { isEncrypted } from '../socket-info.js';
import type { Flushable } from '../turn.js';
import type { PeerDeps } from './peer-deps.js';
import type { Channel, PeerStatus } from './peer-status.js';

/** Source: etcd `streamBufSize`. */
const messagesMax = 4096;
/** Maximum size of one write. Nothing more is encoded while the socket's queue is longer than this. */
const socketBytesMax = 1024 * 1024;
/** Larger buffers are not reused after a burst. */
const bufferBytesMax = 1024 * 1024;
/** How long the peer may take to read the end of a stream that we have closed. */
const lingerMs = 1000;
/** Space for the chunk's length, up to eight hex digits and `\r\n`, which is filled in once it is known. */
const sizeLineBytes = 10;

export class OutgoingStream implements Flushable {
  readonly #deps: PeerDeps;
  readonly #status: PeerStatus;
  readonly #makeEncoder: () => StreamEncoder;
  #encoder: StreamEncoder;
  #socket: Socket | undefined;
  #queue: Message[] = [];
  #writer = new Writer(16 * 1024);
  #heartbeatDue = false;
  #dirty = false;
  /** For stall detection: bytes written and still pending at the last check, and when either count last changed. */
  #writtenBytes = 0;
  #pendingBytes = 0;
  #progressMs = 0;

  constructor(
    deps: PeerDeps,
    status: PeerStatus,
    readonly channel: Channel,
    makeEncoder: () => StreamEncoder,
  ) {
    this.#deps = deps;
    this.#status = status;
    this.#makeEncoder = makeEncoder;
    this.#encoder = makeEncoder();
    deps.log.info('started stream writer with remote peer', {
      'local-member-id': idToHex(deps.memberId),
      'remote-peer-id': idToHex(status.id),
    });
  }

  get attached(): boolean {
    return this.#socket !== undefined;
  }

  /** Switches the stream to `socket`, and closes the previous one. The HTTP response head must already be sent. */
  attach(socket: Socket): void {
    const { log } = this.#deps;
    if (this.#end()) log.warn('closed TCP streaming connection with remote peer', this.#fields());
    this.#socket = socket;
    this.#encoder = this.#makeEncoder();
    this.#progressMs = performance.now();
    socket.setNoDelay(true);
    socket.on('drain', () => this.#socket === socket && this.flush());
    socket.on('error', (error) => this.#lost(socket, 'write', error.message));
    socket.on('close', () => this.#lost(socket, 'write', 'connection closed'));
    log.info('set message encoder', {
      from: idToHex(this.#deps.memberId),
      to: idToHex(this.#status.id),
      'stream-type': this.channel,
    });
    this.#status.activate();
    log.info('established TCP streaming connection with remote peer', this.#fields());
  }

  /** Queues a message. Returns false if the queue is full. */
  send(message: Message): boolean {
    const queue = this.#queue;
    const last = queue.at(-1);
    if (last !== undefined && supersedes(message, last)) queue[queue.length - 1] = message;
    else if (queue.length >= messagesMax) return false;
    else queue.push(message);
    this.#markDirty();
    return true;
  }

  sendHeartbeat(): void {
    if (this.#socket === undefined) return;
    this.#heartbeatDue = true;
    this.#markDirty();
  }

  /** Whether pending writes have made no progress within the write timeout. */
  isStalled(): boolean {
    if (this.#socket === undefined) return false;
    this.#noteProgress(this.#socket);
    return performance.now() - this.#progressMs >= this.#deps.timeouts.writeMs;
  }

  timeOut(): void {
    if (this.#socket !== undefined) this.#lost(this.#socket, 'heartbeat', 'i/o timeout');
  }

  /** Closes the connection, because another process has turned out to be the peer. */
  drop(): void {
    if (this.#end()) this.#deps.log.warn('closed TCP streaming connection with remote peer', this.#fields());
  }

  #noteProgress(socket: Socket): void {
    const writtenBytes = socket.bytesWritten - socket.writableLength;
    const pendingBytes = pendingWriteBytes(socket);
    const hasMoved = writtenBytes !== this.#writtenBytes || pendingBytes !== this.#pendingBytes;
    if (socket.writableLength === 0 || hasMoved) this.#progressMs = performance.now();
    this.#writtenBytes = writtenBytes;
    this.#pendingBytes = pendingBytes;
  }

  #markDirty(): void {
    if (this.#dirty) return;
    this.#dirty = true;
    this.#deps.turn.markDirty(this);
  }

  flush(): void {
    this.#dirty = false;
    const socket = this.#socket;
    if (socket === undefined || socket.writableLength > socketBytesMax) return;
    const writer = this.#writer;
    const queue = this.#queue;
    writer.at = sizeLineBytes;
    let taken = 0;
    let bytes = 0;
    while (taken < queue.length && bytes < socketBytesMax) bytes += encodedBytesOf(queue[taken++] as Message);
    // Growing step by step would allocate twice as much, and new buffers are what triggers full collections.
    writer.reserve(bytes);
    for (let i = 0; i < taken; i++) this.#encoder.write(writer, queue[i] as Message);
    if (taken === queue.length) this.#queue = [];
    else queue.splice(0, taken);
    if (this.#heartbeatDue) this.#encoder.writeHeartbeat(writer);
    this.#heartbeatDue = false;
    if (writer.at > sizeLineBytes) this.#write(socket, writer);
    // If the kernel takes everything immediately, there is no `drain` event.
    if (this.#queue.length > 0 && !socket.writableNeedDrain) this.#markDirty();
  }

  #write(socket: Socket, writer: Writer): void {
    const length = writer.at - sizeLineBytes;
    writer.byte(0x0d);
    writer.byte(0x0a);
    const start = writeSizeLine(writer, length);
    // TLS copies the bytes while encrypting them, so the buffer can be reused.
    const isCopied = socket.writableLength === 0 && isEncrypted(socket);
    if (socket.writableLength === 0) this.#progressMs = performance.now();
    writeChunk(socket, writer.bytes.subarray(start, writer.at));
    this.#status.counters.sentBytes += length;
    // The socket still references the buffer until the kernel has accepted all of it.
    const isInUse = socket.writableLength > 0 && !isCopied;
    if (isInUse) this.#noteProgress(socket);
    if (isInUse || writer.bytes.length > bufferBytesMax) this.#writer = new Writer(16 * 1024);
  }

  #lost(socket: Socket, action: 'write' | 'heartbeat', reason: string): void {
    if (this.#socket !== socket) return;
    this.#end();
    this.#status.deactivate(this.channel, action, reason);
    this.#deps.log.warn('lost TCP streaming connection with remote peer', this.#fields());
    this.#status.counters.sendFailures++;
    this.#deps.events.unreachable(this.#status.id);
  }

  /** Closes the connection. Returns false if there was none. */
  #end(): boolean {
    const socket = this.#socket;
    if (socket === undefined) return false;
    this.#socket = undefined;
    if (!socket.writableEnded) socket.destroy();
    const hadQueued = this.#queue.length > 0;
    this.#queue = [];
    this.#heartbeatDue = false;
    this.#writer = new Writer(16 * 1024);
    if (hadQueued) this.#deps.events.unreachable(this.#status.id);
    return true;
  }

  /** Flushes the queue and ends the stream, so that a member that is being removed learns of its removal. */
  stop(): void {
    const { log } = this.#deps;
    const socket = this.#socket;
    this.flush();
    if (socket !== undefined && !socket.destroyed) {
      socket.end('0\r\n\r\n');
      setTimeout(() => socket.destroy(), lingerMs).unref();
    }
    if (this.#end()) log.warn('closed TCP streaming connection with remote peer', this.#fields());
    log.info('stopped TCP streaming connection with remote peer', this.#fields());
  }

  #fields() {
    return {
      'stream-writer-type': this.channel,
      'local-member-id': idToHex(this.#deps.memberId),
      'remote-peer-id': idToHex(this.#status.id),
    };
  }
}

/** Estimates a message's size on the stream, generously enough for a heartbeat and the end of the chunk. */
function encodedBytesOf({ entries }: Message): number {
  let bytes = 128;
  for (const { data } of entries) bytes += 32 + data.length;
  return bytes;
}

interface Handle {
  readonly writeQueueSize?: number;
  /** With TLS, the handle of the TCP connection. */
  readonly _parent?: Handle;
}

/** Returns the unsent bytes of the current write, which can outlast the timeout. Node has no public API for this. */
function pendingWriteBytes(socket: Socket): number {
  const handle = Reflect.get(socket, '_handle') as Handle | null;
  return (handle?._parent ?? handle)?.writeQueueSize ?? 0;
}

/**
 * Whether `message` is an append that makes the append `queued` redundant: same position, and no fewer entries.
 *
 * A leader that is probing a follower resends a full append for each heartbeat response, and reads cause hundreds of
 * heartbeats per second.
 */
function supersedes(message: Message, queued: Message): boolean {
  return (
    message.type === messageType.app &&
    queued.type === messageType.app &&
    message.term === queued.term &&
    message.index === queued.index &&
    message.logTerm === queued.logTerm &&
    message.entries.length >= queued.entries.length
  );
}

/** Writes the chunk-size line, right-aligned in the reserved space, and returns its offset. `length` must not be 0. */
function writeSizeLine({ bytes }: Writer, length: number): number {
  let at = sizeLineBytes;
  bytes[--at] = 0x0a;
  bytes[--at] = 0x0d;
  for (let rest = length; rest > 0; rest >>>= 4) {
    const digit = rest & 15;
    bytes[--at] = digit < 10 ? 0x30 + digit : 0x57 + digit;
  }
  return at;
}
