/**
 * One HTTP/2 connection, for clients and servers, as a state machine: bytes and time in, bytes and events out.
 *
 *     socket chunk -> receive() -> frames -> StreamEvents (headers, data, remoteEnded, aborted, ...)
 *     sender.headers/enqueue/end ... -> sender.output -> take() once per turn -> socket
 *
 * Errors of the peer are handled as in RFC 9113, section 5.4: a stream error resets the stream, and a connection error
 * sends GOAWAY and ends everything. Nothing that the peer sends may cause an exception.
 */
import { type Bytes, readUint32, utf8 } from '../../base/bytes.js';
import { Drain } from './drain.js';
import { FloodGuard, penalty } from './flood-guard.js';
import { FrameReader, type FrameSink } from './frame-reader.js';
import { HeaderError, HeaderReader, type HeaderResult } from './header-reader.js';
import { contentLength, isRequest, isResponse, isTrailers } from './header-rules.js';
import type { HeaderBlock } from './hpack-decoder.js';
import { Keepalive } from './keepalive.js';
import type { ConnectionLimits } from './limits.js';
import type { ChunkPool } from './output.js';
import { PeerClosedStreams } from './peer-closed-streams.js';
import {
  errorCode,
  flag,
  frameHeaderBytes,
  frameType,
  preface,
  readUint31,
  settingId,
  windowBytesDefault,
} from './protocol.js';
import { ReceiveWindow } from './receive-window.js';
import { Sender } from './sender.js';
import { ownSettings, PeerSettings } from './settings.js';
import type { Stream } from './stream.js';
import type { StreamEvents } from './stream-events.js';
import { Streams } from './streams.js';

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

  readonly #streams = new Streams<S>();
  readonly #peerClosed = new PeerClosedStreams();
  readonly #receiveWindow: ReceiveWindow;
  /** The most by which `setWindows` has ever narrowed the streams' windows. */
  #narrowedBytes = 0;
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
  readonly #headerReader: HeaderReader;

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
      sentEnd: (stream: S) => this.#onEndSent(stream),
      drained: (stream: S) => events.drained(stream),
    });
    this.peer = new PeerSettings(this.sender, this.#streams);
    const { connectionWindowBytes, streamWindowBytes } = limits;
    // A peer always starts with the default window.
    const credit = Math.max(connectionWindowBytes, windowBytesDefault);
    this.#receiveWindow = new ReceiveWindow(this.sender, connectionWindowBytes, streamWindowBytes, credit);
    this.#drain = new Drain(this.sender);
    this.#reader = new FrameReader(this, this.isServer);
    this.#headerReader = new HeaderReader(limits.headerListBytesMax);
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
    return this.#streams.size;
  }

  /** All open streams, for example to check their deadlines. */
  all(): Iterable<S> {
    return this.#streams.all();
  }

  /** Whether nothing more will be read or started. The socket can be closed once the output has been sent. */
  get finished(): boolean {
    return this.#state === 'failed' || (this.#state === 'draining' && this.#streams.size === 0);
  }

  get open(): boolean {
    return this.#state === 'open';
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
    const continuationId = this.#headerReader.pendingStreamId;
    if (continuationId !== 0 && (type !== frameType.continuation || id !== continuationId)) {
      return this.fail(errorCode.protocolError, 'a header block was cut off');
    }
    if (!this.#settingsSeen && (type !== frameType.settings || (flags & flag.ack) !== 0)) {
      return this.fail(errorCode.protocolError, 'the first frame must be SETTINGS');
    }
    switch (type) {
      case frameType.data:
        return this.#onData(bytes, at, end, flags, id);
      case frameType.headers:
        return this.#onHeaders(bytes, at, end, flags, id);
      case frameType.priority:
        return this.#onPriority(bytes, at, end, id);
      case frameType.rstStream:
        return this.#onRstStream(bytes, at, end, id);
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
        return this.#onWindowUpdate(bytes, at, end, id);
      case frameType.continuation:
        return this.#onContinuation(bytes, at, end, flags, id);
      default:
        // RFC 9113, 4.1: unknown frames are ignored.
        return this.#chargeFrames(1);
    }
  }

  /** Charges the peer's flood budget for frames that carry no useful work. */
  #chargeFrames(frames: number): void {
    const isWithinBudget = this.#floodGuard?.chargeFrames(this.nowMs, frames, this.sender.takeDataFrameCount());
    if (isWithinBudget === false) this.fail(errorCode.enhanceYourCalm, 'too_many_frames');
  }

  // Frames on a stream

  #onData(bytes: Bytes, from: number, frameEnd: number, flags: number, id: number) {
    let at = from;
    let end = frameEnd;
    if (id === 0) return this.fail(errorCode.protocolError, 'DATA on stream 0');
    if ((flags & flag.padded) !== 0) {
      const padding = at < end ? (bytes[at] as number) : 0;
      if (padding + 1 > end - at) return this.fail(errorCode.protocolError, 'padding longer than its frame');
      at++;
      end -= padding;
    }
    const cost = frameEnd - from;
    if (!this.#receiveWindow.spend(cost)) return this.fail(errorCode.flowControlError, 'connection window exceeded');
    this.#floodGuard?.dataReceived(end - at);
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.remoteClosed) return this.#onClosedStreamData(stream, id, flags);
    // Inlined from `ReceiveWindow`, because the method call cost 2% of the transport's time.
    stream.receiveWindow -= cost;
    // A peer may use the full window until it has read the setting that narrows it.
    if (stream.receiveWindow < 0 && stream.receiveWindow < -this.#narrowedBytes)
      return this.#streamError(id, errorCode.flowControlError);
    const ended = (flags & flag.endStream) !== 0;
    if (at === end && !ended) this.#chargeFrames(1);
    if (stream.contentLength >= 0) {
      stream.contentLength -= end - at;
      if (stream.contentLength < 0 || (ended && stream.contentLength !== 0)) {
        return this.#streamError(id, errorCode.protocolError);
      }
    }
    if (cost > end - at) this.consumed(stream, cost - (end - at));
    if (ended) this.#peerClosed.add(id);
    if (ended) stream.remoteClosed = true;
    this.events.data(stream, bytes, at, end, ended);
    if (ended) this.#removeIfClosed(stream);
  }

  #onClosedStreamData(stream: S | undefined, id: number, flags: number) {
    if (stream !== undefined || this.#peerClosed.has(id)) return this.#streamError(id, errorCode.streamClosed);
    if (this.#streams.isIdle(id)) return this.fail(errorCode.protocolError, 'DATA on an idle stream');
    if ((flags & flag.endStream) !== 0) this.#peerClosed.add(id);
    this.#chargeFrames(1);
  }

  #onHeaders(bytes: Bytes, at: number, end: number, flags: number, id: number) {
    if (id === 0 || (this.isServer && (id & 1) === 0)) return this.fail(errorCode.protocolError, 'illegal stream id');
    const reader = this.#headerReader;
    this.#onHeaderBlock(reader.headers(bytes, at, end, flags, id, this.nowMs), id);
    if (reader.dependsOnItself) this.#streamError(id, errorCode.protocolError);
  }

  #onContinuation(bytes: Bytes, at: number, end: number, flags: number, id: number) {
    if (this.#headerReader.pendingStreamId === 0) return this.fail(errorCode.protocolError, 'CONTINUATION of nothing');
    this.#onHeaderBlock(this.#headerReader.continuation(bytes, at, end, flags), id);
  }

  #onHeaderBlock(block: HeaderResult, id: number) {
    if (block === undefined) return;
    if (block instanceof HeaderError) return this.fail(block.code, block.reason);
    const { endsStream } = this.#headerReader;
    const stream = this.#streams.get(id);
    if (stream !== undefined) return this.#onLaterHeaders(stream, block, endsStream);
    if (!this.isServer || !this.#streams.markUsed(id)) return this.#onClosedStreamHeaders(id, block, endsStream);
    this.#open(id, block, endsStream);
  }

  #open(id: number, block: HeaderBlock, ends: boolean) {
    if (block.tooLarge) {
      this.#streamError(id, errorCode.frameSizeError);
      return this.chargeResets(penalty.longHeaderList);
    }
    if (!isValidRequest(block)) return this.#streamError(id, errorCode.protocolError);
    if (!this.#drain.allows(id)) return this.#refuseStream(id);
    if (this.#streams.size >= this.limits.concurrentStreamsMax) {
      return this.#streamError(id, errorCode.refusedStream);
    }
    const stream = this.events.accept(id, block);
    if (stream === undefined) return this.#refuseStream(id);
    if (ends && block.contentLength > 0) return this.#streamError(id, errorCode.protocolError);
    stream.contentLength = block.contentLength;
    stream.openedMs = this.nowMs;
    stream.sendWindow = this.sender.initialWindow;
    stream.receiveWindow = this.#receiveWindow.streamBytes;
    stream.remoteClosed = ends;
    this.#streams.add(stream);
    this.#floodGuard?.callStarted();
    if (ends) this.#peerClosed.add(id);
    this.events.headers(stream, block, ends);
    if (ends) this.#removeIfClosed(stream);
  }

  /** Sends REFUSED_STREAM. The client is not at fault, so it is charged for neither the reset nor in-flight frames. */
  #refuseStream(id: number): void {
    this.sender.reset(id, errorCode.refusedStream);
    this.#peerClosed.forget(id);
    this.#floodGuard?.callStarted();
    this.#floodGuard?.callEnded();
  }

  /** Response headers, or trailers. */
  #onLaterHeaders(stream: S, block: HeaderBlock, ends: boolean) {
    if (stream.remoteClosed) return this.#streamError(stream.id, errorCode.streamClosed);
    const wellFormed = this.isServer ? ends && isTrailers(block) : isResponse(block) || (ends && isTrailers(block));
    if (!wellFormed || block.tooLarge) return this.#streamError(stream.id, errorCode.protocolError);
    if (ends && stream.contentLength > 0 && this.isServer) return this.#streamError(stream.id, errorCode.protocolError);
    if (ends) this.#peerClosed.add(stream.id);
    if (ends) stream.remoteClosed = true;
    this.events.headers(stream, block, ends);
    if (ends) this.#removeIfClosed(stream);
  }

  /**
   * Handles headers on a closed stream. They are tolerated if they may have raced with the close: the response to a
   * canceled call, or the trailers of a request. A request on a used or skipped id is always an error.
   */
  #onClosedStreamHeaders(id: number, block: HeaderBlock, ends: boolean) {
    if (this.#streams.isIdle(id)) return this.fail(errorCode.protocolError, 'HEADERS on an idle stream');
    const mayBeLate = !this.isServer || (ends && isTrailers(block));
    if (!mayBeLate || this.#peerClosed.has(id)) return this.fail(errorCode.streamClosed, 'HEADERS on a closed stream');
    if (ends) this.#peerClosed.add(id);
    if (block.tooLarge) this.chargeResets(penalty.longHeaderList);
    this.#chargeFrames(1);
  }

  #onPriority(bytes: Bytes, at: number, end: number, id: number) {
    if (id === 0) return this.fail(errorCode.protocolError, 'PRIORITY on stream 0');
    this.#chargeFrames(1);
    if (end - at !== 5) return this.#streamError(id, errorCode.frameSizeError);
    if (readUint31(bytes, at) === id) this.#streamError(id, errorCode.protocolError);
  }

  #onRstStream(bytes: Bytes, at: number, end: number, id: number) {
    if (id === 0) return this.fail(errorCode.protocolError, 'RST_STREAM on stream 0');
    if (end - at !== 4) return this.fail(errorCode.frameSizeError, 'RST_STREAM of a wrong size');
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#streams.isIdle(id)) return this.fail(errorCode.protocolError, 'RST_STREAM on an idle stream');
      return this.#chargeFrames(1);
    }
    this.#peerClosed.add(id);
    // An early cancel is free only if there is no stream limit, which it could be used to evade.
    const isEarlyCancel = !stream.remoteClosed && this.limits.concurrentStreamsMax > 0x7fff_ffff;
    this.#abort(stream, readUint32(bytes, at));
    if (stream.isCancelFree || (isEarlyCancel && this.#floodGuard?.trySpendEarlyCancel()))
      this.#floodGuard?.callEnded();
    else this.#chargeReset(stream, penalty.canceledCall);
  }

  /** Charges the peer for a call that it canceled, or that we had to reset because of it. */
  #chargeReset(stream: S | undefined, resets: number): void {
    const ageMs = stream === undefined ? 0 : this.nowMs - stream.openedMs;
    const isWithinBudget = this.#floodGuard?.chargeCall(this.nowMs, ageMs, resets);
    if (isWithinBudget === false) this.fail(errorCode.enhanceYourCalm, 'too_many_resets');
  }

  /** Charges the peer's flood budget for wasted work. One unit of `resets` is the cost of one canceled call. */
  chargeResets(resets: number): void {
    if (this.#floodGuard?.charge(this.nowMs, resets) === false) this.fail(errorCode.enhanceYourCalm, 'too_many_resets');
  }

  #onWindowUpdate(bytes: Bytes, at: number, end: number, id: number) {
    if (end - at !== 4) return this.fail(errorCode.frameSizeError, 'WINDOW_UPDATE of a wrong size');
    this.#chargeFrames(1);
    const increment = readUint31(bytes, at);
    if (id === 0) {
      if (increment === 0) return this.fail(errorCode.protocolError, 'WINDOW_UPDATE of 0');
      if (!this.sender.grantConnection(increment)) this.fail(errorCode.flowControlError, 'window too large');
      return;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      if (this.#streams.isIdle(id)) this.fail(errorCode.protocolError, 'WINDOW_UPDATE on an idle stream');
      return;
    }
    if (increment === 0) return this.#streamError(id, errorCode.protocolError);
    if (!this.sender.grantStream(stream, increment)) this.#streamError(id, errorCode.flowControlError);
  }

  // Frames on the connection

  #onSettings(bytes: Bytes, from: number, end: number, flags: number, id: number) {
    if (id !== 0) return this.fail(errorCode.protocolError, 'SETTINGS on a stream');
    if ((flags & flag.ack) !== 0) {
      if (end !== from) this.fail(errorCode.frameSizeError, 'SETTINGS acknowledged with a payload');
      else this.#chargeFrames(1);
      return;
    }
    if ((end - from) % 6 !== 0) return this.fail(errorCode.frameSizeError, 'SETTINGS of a wrong size');
    this.#settingsSeen = true;
    this.#chargeFrames(4 + (end - from) / 6);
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
    this.#chargeFrames(1);
    if (this.#state === 'failed') return;
    if ((flags & flag.ack) !== 0) {
      if (this.#drain.isPingAck(bytes, at)) this.#endDrain();
      return;
    }
    this.sender.ping(bytes, at, true);
    if (!this.isServer) return;
    const isAllowed = this.#keepalive.recordPing(this.nowMs, this.sender.sentSincePing, this.#streams.size);
    this.sender.sentSincePing = false;
    if (!isAllowed) this.fail(errorCode.enhanceYourCalm, 'too_many_pings');
  }

  #onGoAway(bytes: Bytes, at: number, end: number, id: number) {
    if (id !== 0) return this.fail(errorCode.protocolError, 'GOAWAY on a stream');
    if (end - at < 8) return this.fail(errorCode.frameSizeError, 'GOAWAY too short');
    this.#chargeFrames(1);
    if (this.isServer) return;
    const lastId = readUint31(bytes, at);
    this.#state = 'draining';
    this.events.goAwayReceived(lastId, readUint32(bytes, at + 4), bytes.slice(at + 8, end));
    for (const stream of this.#streams.all()) if (stream.id > lastId) this.#abort(stream, errorCode.refusedStream);
  }

  // Ending streams

  /** Resets a stream on which the peer has broken a rule. */
  #streamError(id: number, code: number): void {
    if (this.#state === 'failed') return;
    const stream = this.#streams.get(id);
    this.sender.reset(id, code);
    this.#peerClosed.forget(id);
    if (stream !== undefined) this.#abort(stream, code);
    this.#chargeReset(stream, code === errorCode.refusedStream ? penalty.canceledCall : penalty.protocolViolation);
  }

  #abort(stream: S, code: number): void {
    stream.remoteClosed = true;
    stream.localClosed = true;
    this.#removeIfClosed(stream);
    this.events.aborted(stream, code);
  }

  /** Ends a stream from our side, in any state. Its user receives no further events. */
  reset(stream: S, code: number): void {
    if (stream.closed) return;
    this.sender.reset(stream.id, code);
    stream.remoteClosed = true;
    stream.localClosed = true;
    this.#removeIfClosed(stream);
  }

  /** Sends REFUSED_STREAM for a stream that was accepted, but not yet processed. */
  refuseStream(stream: S): void {
    this.reset(stream, errorCode.refusedStream);
    this.#floodGuard?.callEnded();
  }

  #onEndSent(stream: S) {
    // RFC 9113, 8.1: after a complete response, a server tells a client that is still sending to stop.
    if (this.isServer && !stream.remoteClosed) this.reset(stream, errorCode.noError);
    else this.#removeIfClosed(stream);
    this.#floodGuard?.callEnded();
  }

  /** Called after the caller has written a frame with END_STREAM itself. */
  endWritten(stream: S): void {
    stream.localClosed = true;
    this.#onEndSent(stream);
  }

  #removeIfClosed(stream: S): void {
    if (!stream.localClosed || !stream.remoteClosed || stream.closed) return;
    stream.closed = true;
    this.sender.drop(stream);
    this.#streams.remove(stream);
    this.events.closed?.(stream);
  }

  /** Called when the user has consumed `length` bytes of a stream. The peer may then send as many again. */
  consumed(stream: S, length: number): void {
    this.#receiveWindow.consumed(stream, length);
  }

  /** Grants the credit that the stream is owed, and `extra` beyond the usual window. */
  grantOwed(stream: S, extra: number): void {
    if (this.#state !== 'failed') this.#receiveWindow.grant(stream, extra);
  }

  /** The window with which a stream begins now. */
  get streamWindowBytes(): number {
    return this.#receiveWindow.streamBytes;
  }

  /** The memory of a header block and a frame that have not arrived completely. */
  get incompleteBytes(): number {
    return this.#headerReader.incompleteBytes + this.#reader.incompleteBytes;
  }

  /** Changes how much the peer may send. Returns true if the windows of the open streams have changed. */
  setWindows(streamBytes: number, connectionBytes: number): boolean {
    const window = this.#receiveWindow;
    window.connectionBytes = connectionBytes;
    const delta = streamBytes - window.streamBytes;
    if (delta === 0 || this.#state === 'failed') return false;
    window.streamBytes = streamBytes;
    this.#narrowedBytes = Math.max(this.#narrowedBytes, this.limits.streamWindowBytes - streamBytes);
    this.sender.settings([[settingId.initialWindowSize, streamBytes]]);
    for (const stream of this.#streams.all()) {
      stream.receiveWindow += delta;
      // The credit that was not yet worth a frame may be more than the entire new window.
      window.grant(stream, 0);
    }
    return true;
  }

  // Opening streams (client)

  /** The id of the next stream to open, or 0 when this connection cannot open another. */
  nextId(): number {
    return this.#state === 'open' ? this.#streams.nextId() : 0;
  }

  /** Registers a stream that we opened. The caller has written its headers, or does so right after this call. */
  opened(stream: S): void {
    stream.sendWindow = this.sender.initialWindow;
    stream.receiveWindow = this.streamWindowBytes;
    stream.openedMs = this.nowMs;
    this.#streams.add(stream);
  }

  // Ending the connection

  /** Ends the connection because of an error: sends GOAWAY and aborts every stream. */
  fail(code: number, reason: string): void {
    if (this.#state === 'failed') return;
    this.#state = 'failed';
    this.failure = reason;
    this.sender.goAway(this.isServer ? this.#streams.newestId : 0, code, utf8(reason));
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
    for (const stream of this.#streams.all()) this.#abort(stream, code);
    this.#reader.end();
    this.#headerReader.discard();
  }

  /** Starts a graceful shutdown: open streams complete, and new ones are soon refused. See `Drain`. */
  drain(reason: string): void {
    if (this.#state !== 'open') return;
    if (this.isServer) this.#drain.start(this.nowMs, reason);
    else this.#state = 'draining';
  }

  #endDrain(): void {
    this.#state = 'draining';
    this.#drain.end(this.#streams.newestId);
  }

  /** Checks all timeouts. Must be called a few times a second. */
  tick(nowMs: number) {
    this.#setNow(nowMs);
    if (this.#state === 'failed') return;
    const { limits } = this;
    if (!this.#settingsSeen && nowMs - this.#createdMs >= limits.handshakeTimeoutMs) {
      return this.fail(errorCode.settingsTimeout, 'no preface in time');
    }
    const unfinishedMs = Math.max(this.#headerReader.incompleteMs(nowMs), this.#reader.incompleteMs(nowMs));
    if (unfinishedMs >= limits.handshakeTimeoutMs) {
      return this.fail(errorCode.enhanceYourCalm, 'headers too slow');
    }
    if (this.#drain.isOverdue(nowMs)) this.#endDrain();
    if (this.isServer) this.#receiveWindow.tick(this.#streams.newestId, nowMs);
    const due = this.#keepalive.poll(nowMs);
    if (due === 'ping') this.sender.ping(livenessPing, 0, false);
    else if (due === 'dead') this.fail(errorCode.noError, pingTimeoutReason);
    this.#resetStalled();
  }

  /**
   * Resets complete responses that the peer's window has blocked for too long, because they only take up memory.
   * Requests have deadlines instead.
   */
  #resetStalled(): void {
    if (!this.isServer || this.sender.queuedBytes === 0) return;
    for (const stream of this.sender.waiting()) {
      if (stream.pendingEnd === undefined || this.nowMs - stream.waitingSinceMs < this.limits.stalledReplyMs) continue;
      this.reset(stream, errorCode.cancel);
    }
  }
}

/** Whether the block is a valid request. The result is cached, because a repeated block is the same object. */
function isValidRequest(block: HeaderBlock): boolean {
  if (block.isValidRequest) return true;
  if (!isRequest(block)) return false;
  const length = contentLength(block);
  if (length === undefined) return false;
  block.contentLength = length;
  block.isValidRequest = true;
  return true;
}
