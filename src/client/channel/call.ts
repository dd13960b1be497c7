/** The base of unary calls and streams: settings, attempts and completion. */
import type { Bytes } from '../../base/bytes.js';
import type { CallHead, ClientCall, ClientEvents } from '../../wire/grpc/client.js';
import type { GrpcCode } from '../../wire/grpc/service.js';
import type { Header } from '../../wire/http2/hpack-encoder.js';
import { type ErrorContext, type EtcdError, errorOf } from '../errors.js';
import { listenForAbort } from '../listen-for-abort.js';
import { explainTimeout } from '../time-limit.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';
import type { MethodTraits } from './method-traits.js';

export interface CallSettings {
  readonly traits: MethodTraits;
  readonly needsLeader: boolean;
  /** The link that the call must use, if the caller chose an endpoint. */
  readonly link: Link | undefined;
  readonly signal: AbortSignal | undefined;
  /** Sent instead of the token of the channel's own user. */
  readonly token?: string | undefined;
  /** Extra headers supplied by the caller. */
  readonly headers?: readonly Header[] | undefined;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
  /** Marks an internal call, which does not keep the process alive. */
  readonly isBackground?: boolean;
  /** Marks one of the restore check's own calls, which do not wait for that check. */
  readonly isRestoreCheck?: boolean;
  /** Marks a health probe. A probe's failure is expected, so it is neither retried nor reported. */
  readonly isProbe?: boolean;
}

export abstract class Call implements ClientEvents {
  readonly createdMs: number;
  readonly deadlineMs: number;
  /** The dispatcher numbers calls from 1, in the order in which they are submitted. */
  serial = 0;
  /** When the last attempt started. */
  sentMs = 0;
  /** After a failed attempt: the earliest time of the next one. */
  notBeforeMs = 0;
  /** True if the call was queued or retried, so part of its timeout has elapsed. */
  hasWaited = false;
  /** When the call started waiting for a connection, or 0 if it is not waiting. */
  waitingSinceMs = 0;
  attempts = 0;
  logins = 0;
  /** The learners that have rejected this call. */
  rejectedBy: Set<Link | undefined> | undefined = undefined;
  /** The link and the token of the last attempt. */
  link: Link | undefined = undefined;
  token = '';
  /** The `RestoreDetector`'s epoch and revision when the call was sent. */
  epoch = 0;
  seenRevision = 0;
  lastError: EtcdError | undefined = undefined;
  protected current: ClientCall | undefined = undefined;
  protected isDone = false;

  constructor(
    readonly dispatcher: Dispatcher,
    readonly settings: CallSettings,
  ) {
    const { signal, timeoutMs } = settings;
    this.createdMs = dispatcher.nowMs();
    this.deadlineMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : this.createdMs + timeoutMs;
    if (signal !== undefined) listenForAbort(signal, this);
  }

  /** Starts one attempt on `link`. */
  start(link: Link, token: string): void {
    const { settings, dispatcher } = this;
    const { timeoutMs } = settings;
    const defaultMs = timeoutMs === dispatcher.defaultTimeoutMs ? timeoutMs : 0;
    this.sentMs = this.hasWaited ? dispatcher.nowMs() : this.createdMs;
    const remainingMs = this.hasWaited && timeoutMs > 0 ? Math.max(1, this.deadlineMs - this.sentMs) : timeoutMs;
    // Keep the first attempt's revision, because a hedged call may still get its response from that attempt.
    if (this.attempts === 0 || this.epoch !== dispatcher.history?.epoch) {
      this.epoch = dispatcher.history?.epoch ?? 0;
      this.seenRevision = dispatcher.history?.revision ?? 0;
    }
    this.attempts++;
    this.link = link;
    this.token = token;
    this.waitingSinceMs = 0;
    const head = link.headOf(settings.traits.path, token, settings.needsLeader, defaultMs);
    this.attempt(link, settings.headers === undefined ? head : link.headWith(head, settings.headers), remainingMs);
  }

  /** False while the call waits for a connection or for its retry. */
  get isInFlight(): boolean {
    return this.current?.ended === false;
  }

  /** Whether a response message is partially received. */
  get isReceiving(): boolean {
    const { current } = this;
    if (current?.paused !== false) return false;
    return this.isStream ? current.inbox !== undefined || current.partBytesLeft > 0 : current.hasHeaders;
  }

  abstract readonly isStream: boolean;
  protected abstract attempt(link: Link, head: CallHead, timeoutMs: number): void;
  protected abstract failed(error: EtcdError): void;
  abstract message(call: ClientCall, bytes: Bytes, start: number, end: number): void;
  abstract ended(call: ClientCall, code: GrpcCode, text: string): void;

  fail(error: EtcdError): void {
    if (this.isDone) return;
    this.finish();
    this.failed(error);
  }

  /** Marks the call as done. Later events are ignored. */
  protected finish(): void {
    this.isDone = true;
    this.settings.signal?.removeEventListener('abort', this);
    this.dispatcher.ended(this);
  }

  /** Handles the signal's `abort` event. */
  handleEvent(): void {
    if (this.isDone) return;
    explainTimeout(this.settings.signal?.reason, this.dispatcher.blockingErrorOf(this));
    this.finish();
    this.cancelAttempts();
    this.aborted(this.settings.signal?.reason);
  }

  protected abstract aborted(reason: unknown): void;

  protected cancelAttempts(): void {
    this.current?.cancel();
  }

  /** Returns the method, endpoint and attempt count, for error messages. */
  context(): ErrorContext {
    return { method: this.settings.traits.path, endpoint: this.link?.endpoint.url, attempts: this.attempts };
  }

  /** Builds an error that includes this call's context. */
  errorOf(code: GrpcCode, text: string): EtcdError {
    return errorOf(code, text, this.context());
  }
}
