/**
 * One HTTP/2 connection, for clients and servers, as a state machine: bytes and time in, bytes and events out.
 *
 *     socket chunk -> receive() -> frames -> StreamEvents (headers, data, remoteEnded, aborted, ...)
 *     sender.headers/enqueue/end ... -> sender.output -> take() once per turn -> socket
 *
 * Frames on a stream go to the `Multiplexer`. This class handles the others, the timeouts, and the connection's end.
 *
 * Errors of the peer are handled as in RFC 9113, section 5.4: a stream error resets the stream, and a connection error
 * sends GOAWAY and ends everything. Nothing that the peer sends may cause an exception.
 */
import { type Bytes, readUint32, utf8 } from '../../base/bytes.js';
import { Drain } from './drain.js';
import { FloodGuard } from './flood-guard.js';
import { FrameReader, type FrameSink } from './frame-reader.js';
import { Keepalive } from './keepalive.js';
import type { ConnectionLimits } from './limits.js';
import { Multiplexer } from './multiplexer.js';
import type { ChunkPool } from './output.js';
import { errorCode, flag, frameHeaderBytes, frameType, preface, readUint31, windowBytesDefault } from './protocol.js';
import { Sender } from './sender.js';
import { ownSettings, PeerSettings } from './settings.js';
import type { Stream } from './stream.js';
import type { StreamEvents } from './stream-events.js';

const livenessPing = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0);

/** The `failure` of a connection whose peer has disappeared without closing it. */
export const pingTimeoutReason = 'keepalive ping not acked in time';

export class Connection<S extends Stream> implements FrameSink {
  readonly isServer: boolean;
  readonly sender: Sender<S>;
  nowMs: number;
  /** The settings that the peer has sent. */
  readonly peer: PeerSettings<S>;
  /** Why the connection failed, for the log. */
  failure = '';
  /** True while the peer's input waits for this process. The peer's silence then proves nothing. */
  isInputWaiting = false;

  readonly #multiplexer: Multiplexer<S>;
  #lastReceivedMs = 0;
  /** How much of the current chunk was window updates. */
  #windowUpdateBytes = 0;
  readonly #keepalive: Keepalive;
  readonly #drain: Drain;
  /** Undefined on the client side, because a client trusts the server that it chose. */
  readonly #floodGuard: FloodGuard | undefined;

  #state: 'open' | 'draining' | 'failed' = 'open';
  #settingsSeen = false;
  #createdMs: number;

  readonly #reader: FrameReader;

  constructor(
    role: 'server' | 'client',
    readonly limits: ConnectionLimits,
    readonly events: StreamEvents<S>,
    host: { readonly pool: ChunkPool; readonly nowMs: number; readonly wake: () => void },
  ) {
    this.isServer = role === 'server';
    this.nowMs = host.nowMs;
    this.#createdMs = host.nowMs;
    this.#floodGuard = this.isServer ? new FloodGuard(host.nowMs) : undefined;
    this.#keepalive = new Keepalive(limits.keepalive, host.nowMs);
    this.sender = new Sender(host.pool, host.wake, {
      sentEnd: (stream: S) => this.#multiplexer.onEndSent(stream),
      drained: (stream: S) => events.drained(stream),
    });
    this.#drain = new Drain(this.sender);
    this.#multiplexer = new Multiplexer(this, this.#drain, this.#floodGuard);
    this.peer = new PeerSettings(this.sender, this.#multiplexer.streams);
    this.#reader = new FrameReader(this, this.isServer);
    this.#sendPreface();
  }

  #sendPreface(): void {
    const { limits, sender } = this;
    if (!this.isServer) sender.output.append(preface);
    sender.settings(ownSettings(limits, this.isServer));
    if (limits.connectionWindowBytes > windowBytesDefault) {
      sender.windowUpdate(0, limits.connectionWindowBytes - windowBytesDefault);
    }
  }

  /** Number of streams that at least one side has not ended. */
  get streams(): number {
    return this.#multiplexer.streams.size;
  }

  /** All open streams, for example to check their deadlines. */
  all(): Iterable<S> {
    return this.#multiplexer.streams.all();
  }

  /** Whether nothing more will be read or started. The socket can be closed once the output has been sent. */
  get finished(): boolean {
    return this.#state === 'failed' || (this.#state === 'draining' && this.#multiplexer.streams.size === 0);
  }

  get open(): boolean {
    return this.#state === 'open';
  }

  get hasFailed(): boolean {
    return this.#state === 'failed';
  }

  // Input

  /** When the peer last sent anything but window updates. Even a hung server sends those. */
  get lastReceivedMs(): number {
    return Math.max(this.#lastReceivedMs, this.#createdMs);
  }

  /** When the unacknowledged ping was sent, or -1 if there is none. */
  get pingSentMs(): number {
    return this.#keepalive.pingSentMs;
  }

  /** Marks the peer as unresponsive, so that it is pinged soon. */
  suspect(): void {
    this.#keepalive.suspect();
  }

  receive(chunk: Bytes, nowMs: number): void {
    this.#setNow(nowMs);
    this.#keepalive.recordActivity(nowMs);
    this.#windowUpdateBytes = 0;
    this.#reader.read(chunk, nowMs);
    if (chunk.length > this.#windowUpdateBytes) this.#lastReceivedMs = nowMs;
  }

  /** Updates the clock after a gap in `tick` calls, without counting the gap as the peer's idle time. */
  resumeClock(nowMs: number): void {
    this.#lastReceivedMs = nowMs;
    this.#setNow(nowMs);
    this.#keepalive.recordActivity(nowMs);
  }

  #setNow(nowMs: number): void {
    this.nowMs = nowMs;
    this.sender.nowMs = nowMs;
  }

  unreadable(what: 'preface' | 'size'): void {
    if (what === 'size') this.fail(errorCode.frameSizeError, 'frame too large');
    else this.fail(errorCode.protocolError, 'bogus greeting');
  }

  frame(bytes: Bytes, start: number, end: number): boolean {
    this.#dispatchFrame(bytes, start, end);
    return this.#state !== 'failed';
  }

  #dispatchFrame(bytes: Bytes, start: number, end: number) {
    const type = bytes[start + 3] as number;
    const flags = bytes[start + 4] as number;
    const id = readUint31(bytes, start + 5);
    const at = start + frameHeaderBytes;
    const continuationId = this.#multiplexer.headerReader.pendingStreamId;
    if (continuationId !== 0 && (type !== frameType.continuation || id !== continuationId)) {
      return this.fail(errorCode.protocolError, 'a header block was cut off');
    }
    if (!this.#settingsSeen && (type !== frameType.settings || (flags & flag.ack) !== 0)) {
      return this.fail(errorCode.protocolError, 'the first frame must be SETTINGS');
    }
    switch (type) {
      case frameType.data:
        return this.#multiplexer.onData(bytes, at, end, flags, id);
      case frameType.headers:
        return this.#multiplexer.onHeaders(bytes, at, end, flags, id);
      case frameType.priority:
        return this.#multiplexer.onPriority(bytes, at, end, id);
      case frameType.rstStream:
        return this.#multiplexer.onRstStream(bytes, at, end, id);
      case frameType.settings:
        return this.#onSettings(bytes, at, end, flags, id);
      case frameType.pushPromise:
        return this.fail(errorCode.protocolError, 'push is off');
      case frameType.ping:
        return this.#onPing(bytes, at, end, flags, id);
      case frameType.goAway:
        return this.#onGoAway(bytes, at, end, id);
      case frameType.windowUpdate:
        this.#windowUpdateBytes += end - start;
        return this.#multiplexer.onWindowUpdate(bytes, at, end, id);
      case frameType.continuation:
        return this.#multiplexer.onContinuation(bytes, at, end, flags, id);
      default:
        // RFC 9113, 4.1: unknown frames are ignored.
        return this.chargeFrames(1);
    }
  }

  /** Charges the peer's flood budget for frames that carry no useful work. */
  chargeFrames(frames: number): void {
    const isWithinBudget = this.#floodGuard?.chargeFrames(this.nowMs, frames, this.sender.takeDataFrameCount());
    if (isWithinBudget === false) this.fail(errorCode.enhanceYourCalm, 'too_many_frames');
  }

  /** Charges the peer's flood budget for wasted work. One unit of `resets` is the cost of one canceled call. */
  chargeResets(resets: number): void {
    if (this.#floodGuard?.charge(this.nowMs, resets) === false) this.fail(errorCode.enhanceYourCalm, 'too_many_resets');
  }

  // Frames on the connection

  #onSettings(bytes: Bytes, from: number, end: number, flags: number, id: number) {
    if (id !== 0) return this.fail(errorCode.protocolError, 'SETTINGS on a stream');
    if ((flags & flag.ack) !== 0) {
      if (end !== from) this.fail(errorCode.frameSizeError, 'SETTINGS acknowledged with a payload');
      else this.chargeFrames(1);
      return;
    }
    if ((end - from) % 6 !== 0) return this.fail(errorCode.frameSizeError, 'SETTINGS of a wrong size');
    this.#settingsSeen = true;
    this.chargeFrames(4 + (end - from) / 6);
    if (this.#state === 'failed') return;
    const error = this.peer.apply(bytes, from, end);
    if (error !== undefined) return this.fail(error.code, error.reason);
    this.sender.settingsAck();
    this.sender.pump();
    this.events.settingsReceived();
  }

  #onPing(bytes: Bytes, at: number, end: number, flags: number, id: number) {
    if (id !== 0) return this.fail(errorCode.protocolError, 'PING on a stream');
    if (end - at !== 8) return this.fail(errorCode.frameSizeError, 'PING of a wrong size');
    this.chargeFrames(1);
    if (this.#state === 'failed') return;
    if ((flags & flag.ack) !== 0) {
      if (this.#drain.isPingAck(bytes, at)) this.#endDrain();
      return;
    }
    this.sender.ping(bytes, at, true);
    if (!this.isServer) return;
    const isAllowed = this.#keepalive.recordPing(this.nowMs, this.sender.sentSincePing, this.#multiplexer.streams.size);
    this.sender.sentSincePing = false;
    if (!isAllowed) this.fail(errorCode.enhanceYourCalm, 'too_many_pings');
  }

  #onGoAway(bytes: Bytes, at: number, end: number, id: number) {
    if (id !== 0) return this.fail(errorCode.protocolError, 'GOAWAY on a stream');
    if (end - at < 8) return this.fail(errorCode.frameSizeError, 'GOAWAY too short');
    this.chargeFrames(1);
    if (this.isServer) return;
    const lastId = readUint31(bytes, at);
    this.#state = 'draining';
    this.events.goAwayReceived(lastId, readUint32(bytes, at + 4), bytes.slice(at + 8, end));
    this.#multiplexer.refuseAfter(lastId);
  }

  // Streams

  /** Ends a stream from our side, in any state. Its user receives no further events. */
  reset(stream: S, code: number): void {
    this.#multiplexer.reset(stream, code);
  }

  /** Sends REFUSED_STREAM for a stream that was accepted, but not yet processed. */
  refuseStream(stream: S): void {
    this.#multiplexer.refuseStream(stream);
  }

  /** Called after the caller has written a frame with END_STREAM itself. */
  endWritten(stream: S): void {
    stream.localClosed = true;
    this.#multiplexer.onEndSent(stream);
  }

  /** Called when the user has consumed `length` bytes of a stream. The peer may then send as many again. */
  consumed(stream: S, length: number): void {
    this.#multiplexer.receiveWindow.consumed(stream, length);
  }

  /** Grants the credit that the stream is owed, and `extra` beyond the usual window. */
  grantOwed(stream: S, extra: number): void {
    if (this.#state !== 'failed') this.#multiplexer.receiveWindow.grant(stream, extra);
  }

  /** The window with which a stream begins now. */
  get streamWindowBytes(): number {
    return this.#multiplexer.receiveWindow.streamBytes;
  }

  /** Changes how much the peer may send. Returns true if the windows of the open streams have changed. */
  setWindows(streamBytes: number, connectionBytes: number): boolean {
    return this.#multiplexer.setWindows(streamBytes, connectionBytes);
  }

  /** The memory of a header block and a frame that have not arrived completely. */
  get incompleteBytes(): number {
    return this.#multiplexer.headerReader.incompleteBytes + this.#reader.incompleteBytes;
  }

  /** The id of the next stream to open, or 0 when this connection cannot open another. */
  nextId(): number {
    return this.#state === 'open' ? this.#multiplexer.streams.nextId() : 0;
  }

  /** Registers a stream that we opened. The caller has written its headers, or does so right after this call. */
  opened(stream: S): void {
    this.#multiplexer.opened(stream);
  }

  // Ending the connection

  /** Ends the connection because of an error: sends GOAWAY and aborts every stream. */
  fail(code: number, reason: string): void {
    if (this.#state === 'failed') return;
    this.#state = 'failed';
    this.failure = reason;
    this.sender.goAway(this.isServer ? this.#multiplexer.streams.newestId : 0, code, utf8(reason));
    this.#abortAll(code);
  }

  /** Called when the socket is closed. */
  lost(): void {
    this.#state = 'failed';
    if (this.failure === '') this.failure = 'connection lost';
    this.#abortAll(errorCode.cancel);
    this.sender.output.clear();
  }

  #abortAll(code: number): void {
    this.#multiplexer.abortAll(code);
    this.#reader.end();
    this.#multiplexer.headerReader.discard();
  }

  /** Starts a graceful shutdown: open streams complete, and new ones are soon refused. See `Drain`. */
  drain(reason: string): void {
    if (this.#state !== 'open') return;
    if (this.isServer) this.#drain.start(this.nowMs, reason);
    else this.#state = 'draining';
  }

  #endDrain(): void {
    this.#state = 'draining';
    this.#drain.end(this.#multiplexer.streams.newestId);
  }

  /** Checks all timeouts. Must be called a few times a second. */
  tick(nowMs: number) {
    this.#setNow(nowMs);
    if (this.#state === 'failed') return;
    if (this.#drain.isOverdue(nowMs)) this.#endDrain();
    if (!this.isInputWaiting) this.#checkPeer(nowMs);
  }

  #checkPeer(nowMs: number): void {
    const { limits } = this;
    if (!this.#settingsSeen && nowMs - this.#createdMs >= limits.handshakeTimeoutMs) {
      return this.fail(errorCode.settingsTimeout, 'no preface in time');
    }
    const unfinishedMs = Math.max(this.#multiplexer.headerReader.incompleteMs(nowMs), this.#reader.incompleteMs(nowMs));
    if (unfinishedMs >= limits.handshakeTimeoutMs) {
      return this.fail(errorCode.enhanceYourCalm, 'headers too slow');
    }
    if (this.isServer) this.#multiplexer.receiveWindow.tick(this.#multiplexer.streams.newestId, nowMs);
    const due = this.#keepalive.poll(nowMs);
    if (due === 'ping') this.sender.ping(livenessPing, 0, false);
    else if (due === 'dead') this.fail(errorCode.noError, pingTimeoutReason);
    this.#multiplexer.resetStalled();
  }
}
