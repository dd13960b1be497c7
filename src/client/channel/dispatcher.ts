/**
 * Assigns a connection to each call, and queues calls that are waiting for a connection, a login or a retry.
 *
 *     submit -> start -> ended
 *                 \-> failed -> waiting -> start -> ...
 *
 * All calls share one timer, which runs only while calls are open. A call that succeeds immediately therefore has
 * little overhead.
 */
import type { Bytes } from '../../base/bytes.js';
import { SerialMap } from '../../base/collections/serial-map.js';
import type { Init, Method } from '../../base/message-table.js';
import { authService, leaseService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { encode } from '../../wire/proto/table-codec.js';
import { clientClosed, EtcdError, unreachable } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { backoffMs } from './backoff.js';
import type { Call, CallSettings } from './call.js';
import { CallTimer } from './call-timer.js';
import type { Credentials } from './credentials.js';
import { Failover } from './failover.js';
import { grantSentMs } from './grant-times.js';
import type { Link } from './link.js';
import type { Links } from './links.js';
import { Login } from './login.js';
import { traitsOf } from './method-traits.js';
import type { Monitor } from './monitor.js';
import type { RequestCall } from './request-call.js';
import { RestoreDetector, type RestoreDetectorHost } from './restore-detector.js';
import type { RetryDecision } from './retry-policy.js';
import { UnaryCall, type WithHeader } from './unary-call.js';

/** The restore check blocks other calls, so it has a short timeout and is retried later. */
const restoreCheck = { timeoutMs: 3_000, isBackground: true, isRestoreCheck: true } as const;

/** A call fails once its token has been rejected this many times. With backoff, that takes about 15 seconds. */
const loginsMax = 20;

export interface DispatcherOptions {
  readonly defaultTimeoutMs: number;
  readonly dialTimeoutMs: number;
  readonly links: Links;
  readonly credentials: Credentials;
  readonly monitor: Monitor;
  readonly detectsHistoryReset: boolean;
  /** Returns the configured headers, which internal calls send too. */
  readonly headers: () => CallSettings['headers'];
  /** Checks the connections' timeouts. */
  readonly tick: (nowMs: number) => void;
  /** Restarts the connections' clocks after an idle period without ticks. */
  readonly resume: (nowMs: number) => void;
}

export class Dispatcher {
  readonly defaultTimeoutMs: number;
  readonly credentials: Credentials;
  readonly monitor: Monitor;
  readonly history: RestoreDetector | undefined;
  readonly #dialTimeoutMs: number;
  readonly #links: Links;
  readonly #headers: () => CallSettings['headers'];
  readonly #tick: (nowMs: number) => void;
  readonly #resume: (nowMs: number) => void;
  readonly #callTimer = new CallTimer({
    tick: () => this.#onTick(),
    onSpeedUp: (wasStopped) => (wasStopped ? this.#resume : this.#tick)(this.nowMs()),
    stopped: () => this.monitor.rested(),
  });
  readonly #calls = new SerialMap<Call>();
  #lastSerial = 0;
  readonly #failover = new Failover({
    call: (method, request, settings) => this.#callInternal(method, request, settings),
    hedge: (call, link) => this.#hedge(call, link),
    token: () => this.credentials.token,
    calls: () => this.#calls.values(),
    renewToken: () => void this.#login.renew(this.defaultTimeoutMs),
    changed: () => this.processQueue(),
  });
  readonly #router = this.#failover.router;
  #waiting = new Set<Call>();
  readonly #login: Login;
  #isClosed = false;

  constructor(options: DispatcherOptions) {
    const { defaultTimeoutMs, dialTimeoutMs, links, credentials, monitor, tick, resume } = options;
    this.monitor = monitor;
    this.defaultTimeoutMs = defaultTimeoutMs;
    this.credentials = credentials;
    this.#dialTimeoutMs = dialTimeoutMs;
    this.#links = links;
    this.#headers = options.headers;
    this.#tick = tick;
    this.#resume = resume;
    this.#router.setEndpoints(links.all);
    links.onChange = (all) => this.#router.setEndpoints(all);
    this.#login = new Login(credentials, monitor, {
      authenticate: async (name, password, timeoutMs) =>
        (await this.#callInternal(authService.authenticate, { name, password }, { timeoutMs })).token,
      ended: (error) => this.#loginEnded(error),
    });
    const history: RestoreDetectorHost = {
      call: (method, request) => this.#callInternal(method, request, restoreCheck),
      reset: (error) => this.#historyReset(error),
      unblocked: () => this.processQueue(),
    };
    this.history = options.detectsHistoryReset ? new RestoreDetector(history) : undefined;
  }

  nowMs(): number {
    return performance.now();
  }

  get currentLink(): Link | undefined {
    return this.#router.current;
  }

  submit(call: Call): void {
    call.serial = ++this.#lastSerial;
    this.#calls.add(call.serial, call);
    if (call.settings.isBackground !== true) this.#callTimer.hold(call.isStream);
    // Fail asynchronously, because the caller does not have the stream object yet.
    if (this.#isClosed) return queueMicrotask(() => call.fail(clientClosed(call.context())));
    if (!this.#start(call, call.createdMs)) this.#wait(call);
  }

  /** Called by each call when it has ended. */
  ended(call: Call): void {
    const wasOpen = this.#calls.take(call.serial) !== undefined;
    if (wasOpen && call.settings.isBackground !== true) this.#callTimer.release(call.isStream);
  }

  /** Passes a unary call's raw response to the failover logic. The proxy calls this too. */
  received(call: RequestCall, response: Bytes): void {
    this.#failover.received(call, response);
  }

  /** Handles a decoded response: clears the last error, and tracks the revision and the Raft term. */
  onResponse(call: Call, request: Bytes, response: WithHeader): void {
    if (call.settings.isProbe !== true) this.monitor.lastError = undefined;
    if (call.settings.traits.path === leaseService.leaseGrant.path) grantSentMs.set(response, call.sentMs);
    if (response.header === undefined) return;
    // Skip restore detection for calls pinned to an endpoint, which may belong to another cluster.
    if (call.settings.link === undefined) this.history?.observe(call, call.settings.traits.path, request, response);
    this.#router.observeTerm(response.header.raftTerm);
  }

  /** Called when a call that was sent has timed out, or its caller has given up. */
  onAbandoned(call: Call): void {
    this.#failover.onAbandoned(call, this.nowMs());
  }

  /** Tells the router that the member that received the call's last attempt cannot serve requests. */
  rejected({ link }: Call): void {
    if (link !== undefined) this.#router.rejected(link, this.nowMs());
  }

  /** Switches the timer to its fast rate, because a stream's response is overdue. */
  speedUp(): void {
    this.#callTimer.speedUp();
  }

  /** Handles a failed attempt. The call fails with `error` unless it is retried. */
  failed(call: Call, decision: RetryDecision, error: EtcdError): void {
    if (call.settings.isProbe === true) return call.fail(error);
    // The server may detect the expired deadline before the client does.
    const isTimeout = error.code === grpcCode.deadlineExceeded || error.is('contextDeadlineExceeded');
    if (isTimeout) this.credentials.timedOut(call.token, this.nowMs());
    if (error.is('noSpace')) this.monitor.emit('noSpace', error);
    if (!this.#shouldRetry(call, decision, error)) return call.fail(error);
    call.lastError = error;
    const delayMs = backoffMs(call.attempts - 1);
    call.notBeforeMs = this.nowMs() + delayMs;
    this.#wait(call);
    this.monitor.retrying(error, delayMs);
  }

  /** Takes a call out of the queue, because an earlier attempt has started to respond. */
  cancelRetry(call: Call): void {
    this.#waiting.delete(call);
    call.waitingSinceMs = 0;
  }

  #shouldRetry(call: Call, decision: RetryDecision, error: EtcdError): boolean {
    const { link, settings } = call;
    switch (decision) {
      case 'never':
        return false;
      case 'later':
        this.rejected(call);
        return true;
      case 'elsewhere':
        this.rejected(call);
        if (settings.link !== undefined) return false;
        if (error.is('notCapable')) return call.attempts < this.#links.all.length;
        // This error is fatal to watches and locks, so return it only once every endpoint has rejected the call.
        call.rejectedBy = new Set(call.rejectedBy).add(link);
        return !this.#links.all.every((each) => call.rejectedBy?.has(each));
      case 'loggedIn':
        if (settings.token !== undefined) return false;
        if (++call.logins > loginsMax) return false;
        // After repeated failures, avoid this member. It may have restarted and lost tokens that others still accept.
        if (call.logins > 1) this.rejected(call);
        // A token was sent, so the empty user name is in the request itself. A login would not help.
        if (error.is('userEmpty') && call.token !== '') return false;
        this.credentials.rejected(call.token);
        // A client with only a certificate cannot log in, but can retry a call that raced with an auth change.
        return this.credentials.canLogIn || error.is('authOldRevision');
    }
  }

  /** Returns the token for a call, or undefined if a login is needed first. */
  #tokenFor({ settings: { token, traits, needsLeader } }: Call): string | undefined {
    if (token !== undefined || !traits.needsToken) return token ?? '';
    const { isReady, mayBeStale } = this.credentials;
    return isReady && !(mayBeStale && needsLeader) ? this.credentials.token : undefined;
  }

  /** Starts an attempt. Returns false if the call has to wait. */
  #start(call: Call, nowMs: number): boolean {
    const { traits, link: pinned } = call.settings;
    const token = this.#tokenFor(call);
    if (token === undefined) {
      // Wait for the login. If the login fails, this call fails too.
      call.waitingSinceMs = 0;
      this.logIn().catch(() => {});
      return false;
    }
    const link = pinned ?? this.#router.route(traits.isWrite, nowMs);
    if (link === undefined || !link.isOpen) {
      if (call.waitingSinceMs === 0) call.waitingSinceMs = this.nowMs();
      return false;
    }
    const awaitsCheck = this.history?.isBlocking === true && needsRestoreCheck(call.settings);
    if (awaitsCheck || (pinned === undefined && this.#failover.shouldDelay(call, link, nowMs))) {
      call.waitingSinceMs = 0;
      return false;
    }
    call.start(link, token);
    return true;
  }

  #wait(call: Call): void {
    call.hasWaited = true;
    this.#waiting.add(call);
    this.#callTimer.speedUp();
    if (call.waitingSinceMs > 0) this.#dialFor(call, this.nowMs());
  }

  #dialFor({ settings }: Call, nowMs: number): void {
    if (settings.link === undefined) this.#links.dialNext(this.#router.ranked(nowMs), nowMs);
    else if (settings.link.canDial(nowMs)) settings.link.dial(nowMs);
  }

  /** Starts the queued calls that are ready, and fails those that have timed out. */
  processQueue(): void {
    const nowMs = this.nowMs();
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const call of waiting) {
      if (this.#calls.get(call.serial) === undefined) continue;
      if (nowMs >= call.deadlineMs) call.fail(this.#timeoutError(call));
      else if (nowMs < call.notBeforeMs) this.#waiting.add(call);
      else if (!this.#start(call, nowMs)) this.#keepWaiting(call, nowMs);
    }
  }

  #keepWaiting(call: Call, nowMs: number): void {
    const timedOut = call.waitingSinceMs > 0 && nowMs - call.waitingSinceMs >= this.#dialTimeoutMs;
    if (timedOut) call.fail(this.#unreachable(call));
    else this.#wait(call);
  }

  #timeoutError(call: Call): EtcdError {
    const cause = this.blockingErrorOf(call);
    return EtcdError.of('contextDeadlineExceeded', { ...call.context(), ...(cause && { cause }) });
  }

  /** Returns the error that is holding up a call, if known. */
  blockingErrorOf(call: Call): EtcdError | undefined {
    return call.waitingSinceMs > 0 ? this.#unreachable(call) : (call.lastError ?? this.monitor.lastError);
  }

  #unreachable(call: Call): EtcdError {
    const { link } = call.settings;
    return unreachable(this.#links.errorsOf(link && [link]), call.context());
  }

  #onTick(): void {
    const nowMs = this.nowMs();
    this.#tick(nowMs);
    this.#failover.tick(this.#calls.values(), nowMs);
    if (this.#router.isProbingAll) this.#callTimer.speedUp();
    if (this.#waiting.size > 0) this.processQueue();
  }

  #hedge(call: RequestCall, link: Link): void {
    const token = this.#tokenFor(call);
    if (token !== undefined) call.hedge(link, token);
  }

  // Internal calls

  #callInternal<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    overrides: Partial<CallSettings> & Pick<CallSettings, 'timeoutMs'>,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const defaults = { needsLeader: true, link: undefined, signal: undefined };
      const settings = { ...defaults, traits: traitsOf(method.path), headers: this.#headers(), ...overrides };
      this.submit(new UnaryCall(this, settings, encode(method.request, request), method.response, resolve, reject));
    });
  }

  /** Resolves once the client is logged in, or needs no login. */
  logIn(timeoutMs = this.defaultTimeoutMs): Promise<void> {
    return this.#login.run(timeoutMs);
  }

  #loginEnded(cause: EtcdError | undefined): void {
    if (cause === undefined) return this.processQueue();
    for (const call of this.#waiting) {
      if (this.#tokenFor(call) !== undefined) continue;
      call.fail(new EtcdError(cause.code, cause.text, { ...call.context(), cause }));
    }
  }

  #historyReset(error: HistoryResetError): void {
    this.#router.restored();
    this.monitor.emit('historyReset', error);
  }

  // Connections

  connected(link: Link): void {
    const { all } = this.#links;
    if (all.includes(link)) {
      const isOnly = all.every((other) => other === link || !other.isOpen);
      if (isOnly && this.monitor.state !== 'connecting') this.credentials.markStale();
      this.history?.connected(isOnly);
    }
    this.monitor.connected(link.endpoint.url);
    this.processQueue();
  }

  dialFailed(link: Link): void {
    const { endpoint, errorText } = link;
    if (!link.isOpen) this.#router.failed(link, this.nowMs());
    for (const call of this.#waiting)
      if (call.settings.isProbe && call.settings.link === link) call.fail(this.#unreachable(call));
    if (!this.#links.all.some(({ isOpen }) => isOpen)) this.monitor.lastError = unreachable(this.#links.errorsOf(), {});
    this.monitor.emit('connectError', { endpoint: endpoint.url, reason: errorText });
    this.processQueue();
  }

  disconnected(link: Link, reason: string): void {
    this.#router.disconnected(link);
    this.monitor.disconnected(link.endpoint.url, reason, this.#calls.size > 0);
  }

  /** Ends all calls. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls.values()) call.fail(clientClosed(call.context()));
    this.#waiting = new Set();
    this.#callTimer.stop();
    this.monitor.closed();
  }
}

const needsRestoreCheck = ({ needsLeader, traits, link, isRestoreCheck }: CallSettings): boolean =>
  needsLeader && traits.needsToken && link === undefined && isRestoreCheck !== true;
