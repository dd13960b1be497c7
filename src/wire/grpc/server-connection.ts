/**
 * One connection of a gRPC server.
 *
 * A call starts with its headers: `#startCall` finds the method, or rejects the call. Messages follow, and are read in
 * place if they lie within one chunk. `ServerCall` writes the response, and `CallAdmission` decides whether
 * there is memory for more.
 */

import { type Bytes, noBytes } from '../../base/bytes.js';
import type { ClientCounters } from '../../base/metrics/counters.js';
import type { ConnectionInfo } from '../connection-info.js';
import { errors } from '../errors.js';
import { Connection, pingTimeoutReason } from '../http2/connection.js';
import type { HeaderBlock } from '../http2/hpack-decoder.js';
import { type Header, RepeatedBlock } from '../http2/hpack-encoder.js';
import { errorCode, frameBytesMax } from '../http2/protocol.js';
import type { StreamEvents } from '../http2/stream-events.js';
import type { Tracer } from '../traces/tracer.js';
import { Account, type TransitBudget, transitSizes } from '../transit/budget.js';
import { CallAdmission, connectionWindowOf } from './call-admission.js';
import { CallDeadlines } from './call-deadlines.js';
import { endCallSpan, startCallSpan } from './call-span.js';
import { decompress, type Inflate } from './decompression.js';
import type { InboxPool } from './inbox.js';
import { MessageReceiver, type MessageSink } from './message-receiver.js';
import { messagePrefixBytes } from './messages.js';
import { NonGrpcExchange, type NonGrpcHandler } from './non-grpc.js';
import type { ErrorResponse, MethodRegistry } from './request-head.js';
import type { ConnectionHost, GrpcLimits } from './server.js';
import { ServerCall, statusOk } from './server-call.js';
import { catchUpMs, type GrpcCode, grpcCode, grpcContentType } from './service.js';
import type { SlowCalls } from './slow-calls.js';
import { encodeStatusText } from './status.js';

/** What all connections of a server share. */
export interface GrpcServerDeps {
  readonly registry: MethodRegistry;
  readonly inflate: Readonly<Record<string, Inflate>>;
  readonly nonGrpc: NonGrpcHandler | undefined;
  readonly traffic: ClientCounters;
  readonly clock: (() => number) | undefined;
  readonly slow: SlowCalls | undefined;
  readonly tracer: Tracer | undefined;
  readonly transit: TransitBudget;
  readonly inboxes: InboxPool;
  readonly connections: Set<ServerConnection> | undefined;
}

/** No gRPC library sends a longer message, so a prefix that announces one is bogus. */
const plausibleMessageBytesMax = 0x7fff_ffff;
/** The `FloodGuard` penalty for a bogus length prefix, in canceled calls. One unit is refunded when the call ends. */
const bogusPrefixPenalty = 21;
/** The penalty for a message above the size limit. It is low, because an application bug must not kill other calls. */
const oversizePenalty = 3;

const streamIdMax = 0x7fff_ffff;

export class ServerConnection implements StreamEvents<ServerCall>, MessageSink<ServerCall> {
  readonly http2: Connection<ServerCall>;
  readonly info: ConnectionInfo;
  readonly openedMs: number;
  /** The services' data about this client. See `Call`. */
  client: unknown = undefined;
  readonly deps: GrpcServerDeps;
  readonly account: Account;
  readonly admission: CallAdmission;
  readonly okHeaders: RepeatedBlock;
  readonly okTrailers: RepeatedBlock;
  readonly #limits: GrpcLimits;
  readonly #receiver: MessageReceiver<ServerCall>;
  readonly #deadlines = new CallDeadlines();
  /** Streams that failed while their method was sending. It is told at the next tick. */
  #uncanceled: ServerCall[] = [];
  /** Once the server stops: until when long-lived calls may catch up. */
  #catchUpUntilMs: number | undefined = undefined;
  #hasPeerClosed = false;

  constructor(deps: GrpcServerDeps, limits: GrpcLimits, host: ConnectionHost) {
    this.deps = deps;
    this.#limits = limits;
    this.info = host.facts;
    this.openedMs = host.nowMs;
    deps.connections?.add(this);
    this.account = new Account(deps.transit, host.facts.secure, host.link);
    const connectionWindowBytes = connectionWindowOf(this.account, limits, host.facts.secure);
    this.http2 = new Connection('server', { ...limits, connectionWindowBytes }, this, host);
    this.http2.sender.limits = this.account.sendLimits;
    this.#receiver = new MessageReceiver(this.http2, limits, this, deps.inboxes);
    this.admission = new CallAdmission(this, this.#receiver, limits);
    const { encoder } = this.http2.sender;
    this.okHeaders = new RepeatedBlock(encoder, [statusOk, { name: 'content-type', value: grpcContentType }]);
    this.okTrailers = new RepeatedBlock(encoder, [{ name: 'grpc-status', value: '0' }]);
    this.#adjustWindows();
  }

  receive(chunk: Bytes, nowMs: number): void {
    if (this.info.secure && chunk.length >= transitSizes.smallBytes) this.account.becomeUploader();
    this.#adjustWindows();
    this.http2.receive(chunk, nowMs);
    // On a slow link, a large frame takes longer to arrive than a sender may stall.
    if (this.http2.incompleteBytes > transitSizes.smallBytes) this.account.uploadedBytes += chunk.length;
    if (this.account.isUploader) this.#adjustWindows();
    this.admission.updateAccount();
    // A header block cannot be skipped or delayed, because it changes the table of all later ones.
    if (this.http2.incompleteBytes > 2 * frameBytesMax && !this.account.admitsStream)
      this.http2.fail(errorCode.enhanceYourCalm, 'no memory for headers');
  }

  takeOutput(): Bytes[] {
    return this.http2.sender.output.take(this.deps.transit.isTight);
  }

  flushed(socketBytes: number): void {
    this.admission.flushed(socketBytes);
  }

  get isOverdrawn(): boolean {
    return !this.account.admitsStream;
  }

  /** Checks deadlines and timeouts. Must be called a few times a second, which is also the precision of deadlines. */
  tick(nowMs: number): void {
    this.http2.tick(nowMs);
    this.#adjustWindows();
    this.admission.updateAccount();
    if (this.#uncanceled.length > 0) this.#cancelFailed();
    if (this.#deadlines.isDue(nowMs)) this.#expireCalls(nowMs);
    if (this.#catchUpUntilMs !== undefined) this.#endLongLived();
  }

  /** Whether ticks must be frequent: a deadline or the end of a shutdown is near. */
  get needsFrequentTicks(): boolean {
    return this.#catchUpUntilMs !== undefined || this.#deadlines.isDue(this.http2.nowMs + 1000);
  }

  /** Bytes of incomplete messages, and of data that no method has taken yet. */
  get heldBytes(): number {
    return this.#receiver.heldBytes;
  }

  // Memory

  #adjustWindows(): void {
    if (!this.admission.adjustWindows()) return;
    for (const call of [...this.http2.all()]) this.invite(call);
  }

  mayComplete(call: ServerCall, length: number): boolean {
    return this.admission.mayComplete(call, length);
  }

  invite(call: ServerCall): void {
    if (call.nonGrpc === undefined) this.#receiver.lend(call);
    else call.nonGrpc.invite();
  }

  /** Ends a call to free its memory. Clients repeat a refused stream, so only a call that has changed nothing gets that. */
  evict(call: ServerCall): void {
    const wasEnded = call.ended;
    if (!call.dropWriteResponse()) {
      if (!wasEnded) this.ended(call, grpcCode.unavailable);
      if (call.isRepeatable) this.http2.refuseStream(call);
      else this.http2.reset(call, errorCode.cancel);
    }
    if (!wasEnded) this.#cancel(call, true);
    this.admission.updateAccount();
  }

  replyStalled(call: ServerCall): boolean {
    return call.dropWriteResponse();
  }

  cancelLater(call: ServerCall): void {
    this.#uncanceled.push(call);
  }

  #cancelFailed(): void {
    for (const call of this.#uncanceled.splice(0)) this.#cancel(call, true);
  }

  closed(call: ServerCall): void {
    this.admission.release(call);
  }

  // Starting calls

  /**
   * Creates the call, or returns undefined to refuse the stream. That usually fails the request, because grpc-go
   * retries only once, and etcd's client retries only reads.
   */
  accept(id: number, block: HeaderBlock): ServerCall | undefined {
    return this.admission.admitsCall(block) ? new ServerCall(id, this) : undefined;
  }

  headers(call: ServerCall, block: HeaderBlock, ended: boolean): void {
    if (call.head === undefined) this.#startCall(call, block);
    if (ended) this.#finishInput(call);
  }

  #startCall(call: ServerCall, block: HeaderBlock) {
    const head = this.deps.registry.headOf(block);
    call.head = head;
    call.path = head.path;
    this.admission.countHead(call, head);
    if (head.isNonGrpc && this.deps.nonGrpc !== undefined) {
      call.nonGrpc = new NonGrpcExchange(this, call);
      call.isCancelFree = this.#limits.concurrentStreamsMax > streamIdMax && head.path === '/v3/watch';
      return this.deps.nonGrpc.request(call.nonGrpc);
    }
    if (head.error !== undefined) return this.#reject(call, head.contentType, head.error);
    call.method = head.method;
    call.counters = head.counters;
    call.counters.started++;
    head.requests.count++;
    call.startedMs = this.http2.nowMs;
    if (this.deps.tracer !== undefined) call.span = startCallSpan(this.deps.tracer, call, this.info.local);
    if (head.timeoutMs !== Number.POSITIVE_INFINITY) {
      this.#deadlines.set(call, this.http2.nowMs + head.timeoutMs);
    }
    if (head.method?.open !== undefined) {
      if (head.path === keepAlivePath) this.account.renewsLeases = true;
      head.method.open(call);
    }
    if (this.#catchUpUntilMs !== undefined) this.#endIfLongLived(call);
  }

  #reject(call: ServerCall, contentType: string, error: ErrorResponse): void {
    const headers: Header[] = [
      { name: ':status', value: String(error.httpStatus), index: 'passing' },
      { name: 'content-type', value: contentType },
      { name: 'grpc-status', value: String(error.code), index: 'passing' },
      { name: 'grpc-message', value: encodeStatusText(error.text), index: 'passing' },
    ];
    const accepted = Object.keys(this.deps.inflate).join(',');
    if (error.acceptEncoding && accepted !== '') {
      headers.push({ name: 'grpc-accept-encoding', value: accepted, index: 'passing' });
    }
    this.ended(call, error.code);
    this.http2.sender.end(call, new RepeatedBlock(this.http2.sender.encoder, headers));
  }

  // Receiving messages

  data(call: ServerCall, bytes: Bytes, start: number, end: number, ended: boolean): void {
    if (call.ended) return;
    // On a slow link, an invited request queues behind the first windows of the client's other large requests.
    const isLarge = end - start > transitSizes.smallBytes || (call.usedMemory?.invitedBytes ?? 0) > 0;
    if (isLarge) this.account.uploadedBytes += end - start;
    if (call.nonGrpc !== undefined) {
      this.deps.nonGrpc?.data(call.nonGrpc, bytes, start, end);
      call.nonGrpc.consumed(end - start);
    } else this.#receiver.data(call, bytes, start, end);
    if (ended) this.#finishInput(call);
  }

  tooLarge(call: ServerCall, length: number): void {
    const text = `grpc: received message larger than max (${length} vs. ${this.#limits.messageBytesMax})`;
    call.fail(grpcCode.resourceExhausted, text);
    this.http2.chargeResets(length > plausibleMessageBytesMax ? bogusPrefixPenalty : oversizePenalty);
  }

  message(call: ServerCall, format: number, bytes: Bytes, start: number, end: number) {
    if (format === 0) return this.#deliver(call, bytes, start, end);
    if (format !== 1) {
      return call.fail(grpcCode.internal, `grpc: received unexpected payload format ${format}`);
    }
    const inflate = this.deps.inflate[call.head?.encoding ?? ''];
    const inflated = decompress(inflate, bytes, start, end, this.#limits.messageBytesMax);
    if (inflated.message === undefined) call.fail(inflated.code, inflated.text);
    if (inflated.penalty > 0) this.http2.chargeResets(inflated.penalty);
    if (inflated.message === undefined) return;
    // Its size was unknown until now, so no claim covers it.
    const { length } = inflated.message;
    if (length <= transitSizes.smallBytes || this.admission.mayWait(call, length))
      this.#deliver(call, inflated.message, 0, length);
  }

  #deliver(call: ServerCall, bytes: Bytes, start: number, end: number) {
    const { method } = call;
    if (method === undefined || call.ended) return;
    if (method.kind === 'bidi' || method.kind === 'clientStream' || call.messages > 0) call.usedMemory?.requestDone();
    else if (!this.admission.keepRequest(call, end - start)) return;
    call.messages++;
    // Canceling is free from here on, unless there is a stream limit that it could evade (CVE-2023-44487).
    if (this.#limits.concurrentStreamsMax > streamIdMax) call.isCancelFree = true;
    call.counters.received++;
    this.deps.traffic.receivedBytes += end - start;
    switch (method.kind) {
      case 'unary':
        // As in grpc-go, the first message is the request, whatever follows it.
        if (call.messages === 1) {
          call.requestBytes = end - start;
          if (this.deps.slow === undefined) method.message(call, bytes, start, end);
          else this.deps.slow.deliver(method, call, bytes, start, end);
        }
        return;
      case 'serverStream':
        if (call.messages > 1) return call.fail(grpcCode.internal, tooManyMessagesText);
        call.singleRequest = bytes.slice(start, end);
        return;
      case 'clientStream':
      case 'bidi':
        return method.message(call, bytes, start, end);
    }
  }

  /** Handles the client's half-close. On a paused call, it does nothing until `resume` calls it again. */
  #finishInput(call: ServerCall) {
    const { method, nonGrpc } = call;
    if (call.paused || call.ended || call.inputFinished) return;
    call.inputFinished = true;
    if (nonGrpc !== undefined) return this.deps.nonGrpc?.requestEnded(nonGrpc);
    if (method === undefined) return;
    // As in grpc-go, an incomplete prefix is ignored.
    if (call.inbox !== undefined && call.inbox.length >= messagePrefixBytes) {
      return call.fail(method.kind === 'unary' ? grpcCode.unknown : grpcCode.internal, 'unexpected EOF');
    }
    switch (method.kind) {
      case 'unary':
        if (call.messages === 0) call.fail(grpcCode.unknown, 'EOF');
        return;
      case 'serverStream': {
        if (call.messages === 0) return call.fail(grpcCode.internal, noMessageText);
        const request = call.singleRequest;
        call.singleRequest = noBytes;
        return method.message(call, request, 0, request.length);
      }
      case 'clientStream':
      case 'bidi':
        return method.halfClosed?.(call);
    }
  }

  resume(call: ServerCall): void {
    this.#receiver.resume(call);
    if (call.remoteClosed) this.#finishInput(call);
  }

  // Ending calls

  /** Marks the call as ended. The method receives no further events, but queued data is still sent. */
  ended(call: ServerCall, code: GrpcCode, text = ''): void {
    call.ended = true;
    call.observer?.ended(code, text);
    if (call.span !== undefined) endCallSpan(call.span, code, text);
    const { handled } = call.counters;
    handled[code] = (handled[code] as number) + 1;
    if (this.deps.clock !== undefined && call.method !== undefined) {
      call.counters.handlingSeconds.observe((this.deps.clock() - call.startedMs) / 1000);
    }
    call.singleRequest = noBytes;
    this.#receiver.drop(call);
    call.usedMemory?.requestDone();
  }

  aborted(call: ServerCall): void {
    if (call.ended) return;
    if (call.method?.kind === 'unary') this.deps.slow?.reportAbandoned(call, errors.contextCanceled.text);
    this.ended(call, grpcCode.canceled);
    const { failure } = this.http2;
    this.#cancel(call, failure !== '' && failure !== pingTimeoutReason && !this.#hasPeerClosed);
  }

  #cancel(call: ServerCall, byServer: boolean): void {
    if (call.nonGrpc !== undefined) this.deps.nonGrpc?.aborted(call.nonGrpc, byServer);
    else call.method?.canceled?.(call, byServer);
  }

  drained(call: ServerCall) {
    call.usedMemory?.sent();
    if (call.ended) return;
    if (call.nonGrpc !== undefined) this.deps.nonGrpc?.drained?.(call.nonGrpc);
    else call.method?.drained?.(call);
  }

  #expireCalls(nowMs: number): void {
    for (const call of this.#deadlines.expired(this.http2.all(), nowMs)) {
      if (call.ended) continue;
      // Reset a partly sent response, because clients report trailers in mid-message as "unexpected EOF".
      if (call.isInMessage) {
        if (call.method?.kind === 'unary') this.deps.slow?.reportAbandoned(call, 'context deadline exceeded');
        this.ended(call, grpcCode.deadlineExceeded, 'context deadline exceeded');
        this.http2.reset(call, errorCode.cancel);
      } else call.fail(grpcCode.deadlineExceeded, 'context deadline exceeded');
      call.method?.canceled?.(call);
    }
  }

  goAwayReceived(): void {}

  settingsReceived(): void {}

  /** The socket is closed. */
  lost(byPeer = true): void {
    this.#hasPeerClosed = byPeer;
    this.deps.connections?.delete(this);
    this.http2.lost();
    this.#cancelFailed();
    this.account.close();
  }

  /**
   * Starts a graceful shutdown: calls in flight are completed, and long-lived ones are ended once they have caught up.
   * `http2.finished` is set when it is over. A second call ends the wait for those that are behind.
   */
  drain(): void {
    this.#catchUpUntilMs = this.http2.nowMs + (this.#catchUpUntilMs === undefined ? catchUpMs : 0);
    this.http2.drain('graceful_stop');
    this.#endLongLived();
  }

  #endLongLived(): void {
    for (const call of [...this.http2.all()]) this.#endIfLongLived(call);
  }

  #endIfLongLived(call: ServerCall): void {
    if (call.ended || call.method?.isLongLived !== true) return;
    if (this.http2.nowMs < (this.#catchUpUntilMs ?? 0) && call.method.isBehind?.(call) === true) return;
    call.method.beforeEnd?.(call);
    const { code, text } = errors.stopped;
    // Alter the text for keepalives: Go's `KeepAliveOnce` tries another member only if it is not a known etcd error.
    call.fail(code, call.path === keepAlivePath ? `${text}; try another member` : text);
    call.method.canceled?.(call, true);
  }

  /** Tells the client to make its next calls on a new connection. This one closes when its last call has ended. */
  goAway(nowMs: number): void {
    // An idle connection's clock is stale.
    this.http2.resumeClock(nowMs);
    this.http2.drain('graceful_stop');
  }

  /** Closes the connection at once and tells the client. */
  close(): void {
    this.http2.fail(errorCode.noError, 'server stopped');
  }
}

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive';
const noMessageText = 'cardinality violation: received no request message from non-client-streaming RPC';
const tooManyMessagesText = 'cardinality violation: received multiple request messages for non-client-streaming RPC';
