/** The base of unary calls and streams: settings, attempts and completion. */
import type { Bytes } from '../../base/bytes.js';
import type { CallHead, ClientCall, ClientEvents } from '../../wire/grpc/client.js';
import type { GrpcCode } from '../../wire/grpc/service.js';
import type { Header } from '../../wire/http2/hpack-encoder.js';
import { type ErrorContext, EtcdError } from '../errors.js';
import { listenForAbort } from '../listen-for-abort.js';
import { explainTimeout } from '../time-limit.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';
import type { MethodTraits } from './method-traits.js';

export interface CallSettings {
  readonly traits: MethodTraits;
  readonly needsLeader: boolean;
  /** The only one that may be used, if the user wants a certain endpoint. */
  readonly link: Link | undefined;
  readonly signal: AbortSignal | undefined;
  /** Sent instead of the token of the channel's own user. */
  readonly token?: string | undefined;
  /** Those of the user. */
  readonly headers?: readonly Header[] | undefined;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
  /** The client makes the call for itself, so the process need not live until it ends. */
  readonly isBackground?: boolean;
  /** The call is a part of the check for a restore, so it does not wait for that. */
  readonly isCheck?: boolean;
}

export abstract class Call implements ClientEvents {
  readonly madeMs: number;
  readonly deadlineMs: number;
  /** When the last attempt began. */
  begunMs = 0;
  /** After a failed attempt: the earliest time of the next one. */
  notBeforeMs = 0;
  /** The call could not begin when it was made, or has been repeated, so less than its time limit is left. */
  hasWaited = false;
  /** Since when the call has been waiting for a connection. 0 if it is not. */
  waitingSinceMs = 0;
  attempts = 0;
  logins = 0;
  /** The link and the token of the last attempt. */
  link: Link | undefined = undefined;
  token = '';
  /** What `History` knew when the last attempt began. */
  epoch = 0;
  seenRevision = 0;
  lastError: EtcdError | undefined = undefined;
  protected current: ClientCall | undefined = undefined;
  protected isDone = false;

  constructor(
    readonly dispatcher: Dispatcher,
    readonly terms: CallSettings,
  ) {
    const { signal, timeoutMs } = terms;
    this.madeMs = dispatcher.nowMs();
    this.deadlineMs = timeoutMs === 0 ? Number.POSITIVE_INFINITY : this.madeMs + timeoutMs;
    if (signal !== undefined) listenForAbort(signal, this);
  }

  /** Makes an attempt. */
  begin(link: Link, token: string): void {
    const { terms, dispatcher } = this;
    const { timeoutMs } = terms;
    const usualMs = timeoutMs === dispatcher.usualTimeoutMs ? timeoutMs : 0;
    this.begunMs = this.hasWaited ? dispatcher.nowMs() : this.madeMs;
    const leftMs = this.hasWaited && timeoutMs > 0 ? Math.max(1, this.deadlineMs - this.begunMs) : timeoutMs;
    // An attempt that is still open may be answered first, with a revision from when it was sent.
    if (this.attempts === 0 || this.epoch !== dispatcher.history?.epoch) {
      this.epoch = dispatcher.history?.epoch ?? 0;
      this.seenRevision = dispatcher.history?.revision ?? 0;
    }
    this.attempts++;
    this.link = link;
    this.token = token;
    this.waitingSinceMs = 0;
    const head = link.headOf(terms.traits.path, token, terms.needsLeader, usualMs);
    this.attempt(link, terms.headers === undefined ? head : link.headWith(head, terms.headers), leftMs);
  }

  abstract readonly isStream: boolean;
  protected abstract attempt(link: Link, head: CallHead, timeoutMs: number): void;
  protected abstract failed(error: EtcdError): void;
  abstract message(call: ClientCall, bytes: Bytes, start: number, end: number): void;
  abstract ended(call: ClientCall, code: GrpcCode, text: string): void;

  /** Ends the call. */
  fail(error: EtcdError): void {
    if (this.isDone) return;
    this.finish();
    this.failed(error);
  }

  /** Nothing that happens after this is reported. */
  protected finish(): void {
    this.isDone = true;
    this.terms.signal?.removeEventListener('abort', this);
    this.dispatcher.ended(this);
  }

  /** The signal was aborted. */
  handleEvent(): void {
    if (this.isDone) return;
    explainTimeout(this.terms.signal?.reason, this.dispatcher.obstacleOf(this));
    this.finish();
    this.cancelAttempts();
    this.aborted(this.terms.signal?.reason);
  }

  protected abstract aborted(reason: unknown): void;

  protected cancelAttempts(): void {
    this.current?.cancel();
  }

  /** What the user should know about the attempts so far. */
  context(): ErrorContext {
    return { method: this.terms.traits.path, endpoint: this.link?.endpoint.url, attempts: this.attempts };
  }

  /** The error that `code` and `text` mean to the user. */
  errorOf(code: GrpcCode, text: string): EtcdError {
    return new EtcdError(code, text, this.context());
  }
}
