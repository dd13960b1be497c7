/**
 * Connects the `Router` to the open calls. It reports what they are waiting for, sends the router's probes, and moves
 * what can leave a failed endpoint.
 *
 * A read is hedged, and the first response wins. A write stays, because it may have been applied, except the revocation
 * of one of the `FreshLeases`. A stream's owner is notified, because only it knows where to resume.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { kvService, maintenanceService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { EtcdError } from '../errors.js';
import type { Call, CallSettings } from './call.js';
import { FreshLeases } from './fresh-leases.js';
import type { Link } from './link.js';
import { login } from './method-traits.js';
import { RequestCall } from './request-call.js';
import { canHedge, isTokenRefused, provesService } from './retry-policy.js';
import { type ProbeResult, Router, type Wait } from './router.js';
import { StreamCall } from './stream-call.js';

const slowMs = 1_000;
const silentMs = 2_000;
/** Younger calls are not looked at. */
const youngMs = 200;
/**
 * A longer gap between two ticks means that this process was paused, and may have unread responses. Only the first of
 * several such ticks is skipped, because a program may block its event loop all the time.
 */
const pauseMs = 1_000;
/** The longest wait for the proof that an endpoint serves. No call spends more than a third of its timeout on it. */
const proofWaitMs = 1_500;
/** An endpoint may refuse every token, and logins are costly for the cluster. */
const loginPauseMs = 30_000;

const probeTerms = { timeoutMs: 10_000, isBackground: true, isProbe: true } as const;
/** Of the waits at one endpoint, the last in this list counts. */
const waits: readonly Wait[] = ['none', 'quiet', 'slow', 'overdue', 'receiving'];

export interface FailoverHost {
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    terms: Partial<CallSettings> & Pick<CallSettings, 'timeoutMs'>,
  ): Promise<Response>;
  hedge(call: RequestCall, link: Link): void;
  token(): string;
  calls(): Iterable<Call>;
  renewToken(): void;
  /** Called when queued calls may be able to begin. */
  changed(): void;
}

export class Failover {
  readonly router = new Router<Link>({
    probe: (link) => void this.#probe(link),
    askIfLeader: (link) => void this.#askIfLeader(link),
  });
  readonly #host: FailoverHost;
  readonly #freshLeases = new FreshLeases();
  #tickedMs = 0;
  #wasLate = false;
  #nextLoginMs = 0;

  constructor(host: FailoverHost) {
    this.#host = host;
  }

  /** Whether a call should wait until `link` is known to serve, because it could not leave later. */
  holdsBack(call: Call, link: Link, nowMs: number): boolean {
    if (link.health.state !== 'unproven') return false;
    const { traits, needsLeader, timeoutMs } = call.terms;
    const isBound =
      call instanceof RequestCall ? !traits.isLocal && !this.#canHedge(call) : needsLeader && !traits.isRenewal;
    const shareMs = timeoutMs / 3 || Number.POSITIVE_INFINITY;
    return (
      isBound && nowMs - call.madeMs < shareMs && this.router.awaitsProof(link, Math.min(shareMs, proofWaitMs), nowMs)
    );
  }

  received({ link, terms, request, isHedged }: RequestCall, response: Bytes): void {
    const { path } = terms.traits;
    this.#freshLeases.see(path, request, response);
    if (link === undefined || isHedged || terms.link !== undefined) return;
    if (terms.isBackground !== true) link.answeredMs = link.heardMs;
    if (!link.health.needsProof || !provesService(path, request)) return;
    this.router.served(link, performance.now());
    this.#host.changed();
  }

  /** Called when a call that was sent has timed out, or its caller has given up. */
  unanswered({ link, terms, madeMs }: Call, nowMs: number): void {
    if (link?.isOpen !== true || terms.link !== undefined) return;
    // In an idle cluster, a member of etcd can answer probes while its disk holds up all logins.
    if (terms.traits.path === login) this.router.failed(link, nowMs);
    else this.router.timedOut(link, nowMs - madeMs, nowMs);
  }

  /** `calls` must be ordered oldest first. */
  tick(calls: Iterable<Call>, nowMs: number): void {
    const isLate = nowMs - this.#tickedMs > pauseMs;
    const wasPaused = isLate && !this.#wasLate;
    this.#tickedMs = nowMs;
    this.#wasLate = isLate;
    const waiting = new Map<Call, Link>();
    const waitsAt = new Map<Link, Wait>();
    const waitAt = (link: Link) => waitsAt.get(link) ?? 'none';
    for (const call of calls) {
      if (nowMs - call.madeMs < youngMs) break;
      const { link, terms } = call;
      if (link === undefined || !call.isInFlight || terms.link !== undefined) continue;
      const wait = waitOf(call, link, nowMs);
      if (waits.indexOf(wait) > waits.indexOf(waitAt(link))) waitsAt.set(link, wait);
      if (terms.traits.isRenewal) link.renewingMs = nowMs;
      if (wait === 'overdue') link.connection?.http2.suspect();
      waiting.set(call, link);
    }
    if (wasPaused) return;
    this.router.tick(waitAt, nowMs);
    for (const [call, link] of waiting) {
      if (waitAt(link) === 'receiving' || !call.isInFlight) continue;
      if (call instanceof RequestCall) this.#hedgeIfDue(call, link, nowMs);
      else if (call instanceof StreamCall) this.#notifyIfDue(call, link, nowMs);
    }
  }

  #hedgeIfDue(call: RequestCall, link: Link, nowMs: number): void {
    if (nowMs - call.begunMs < Math.min(silentMs, call.terms.timeoutMs / 2 || silentMs)) return;
    if (link.health.state !== 'failed' && nowMs - Math.max(link.answeredMs, call.begunMs) < silentMs) return;
    if (!call.isAwaited || call.hasSlowAttempt) return;
    const other = this.router.route(false, nowMs);
    if (other === undefined || other === link || other.health.isUnresponsive(nowMs)) return;
    if (this.#canHedge(call)) this.#host.hedge(call, other);
  }

  #notifyIfDue(call: StreamCall<unknown, unknown>, link: Link, nowMs: number): void {
    // Renewals do best at the leader, and routing a write starts the search for it.
    if (call.overdueMs !== undefined) this.router.route(call.terms.traits.isWrite, nowMs);
    if (link.health.state !== 'failed') return;
    const isAlive = link.pingWaitMs(nowMs) < silentMs;
    const isLeft =
      call.terms.needsLeader && nowMs - link.streamedMs >= silentMs && this.router.isAbandoned(link, nowMs);
    if (isAlive && !isLeft && call.overdueMs === undefined) return;
    const other = this.router.route(call.terms.traits.isWrite, nowMs);
    if (other !== link && other?.health.needsProof === false) call.silent(isAlive);
  }

  #canHedge({ terms: { traits }, request }: RequestCall): boolean {
    return canHedge(traits.path, request) || this.#freshLeases.isRevocation(traits.path, request);
  }

  async #probe(link: Link): Promise<void> {
    // Without a token, etcd takes the name in the client's certificate for the user, and logs an error if there is none.
    const terms = { ...probeTerms, link, token: this.#host.token() || tokenOfStreams(this.#host.calls()) };
    // A member confirms a `Range` with the leader before it looks at the token, so even a refusal of that proves service.
    // But the client returns to a preferred endpoint only if its token works there.
    const needsToken = link.isPreferred && link.health.state === 'failed';
    const result = await this.#host.call(kvService.range, { ...noKeys, countOnly: true, limit: 1 }, terms).then(
      () => 'served' as const,
      (cause: unknown) => this.#resultOf(cause, link, needsToken),
    );
    this.router.probed(link, result, performance.now());
    this.#host.changed();
  }

  #resultOf(cause: unknown, link: Link, needsToken: boolean): ProbeResult {
    if (!(cause instanceof EtcdError) || !link.isOpen || cause.is('contextDeadlineExceeded')) return 'unanswered';
    if (isTokenRefused(cause.text)) {
      // A member that has restarted, or has not seen a token for a while, no longer knows it. A new one reaches all members.
      if (performance.now() >= this.#nextLoginMs) {
        this.#nextLoginMs = performance.now() + loginPauseMs;
        this.#host.renewToken();
      }
      return needsToken ? 'refused' : 'served';
    }
    return cannotServe.has(cause.code) || cause.is('notSupportedForLearner') ? 'refused' : 'served';
  }

  async #askIfLeader(link: Link): Promise<void> {
    const terms = { ...probeTerms, link, needsLeader: false, token: this.#host.token() };
    const status = await this.#host.call(maintenanceService.status, {}, terms).catch(() => undefined);
    this.router.identified(link, status !== undefined && status.leader === status.header?.memberId, performance.now());
  }
}

/** For a proxy, which has no token of its own. etcd may never answer a call with a token that it has not accepted before. */
function tokenOfStreams(calls: Iterable<Call>): string {
  let newest = '';
  for (const call of calls) if (call instanceof StreamCall && call.isAnswered) newest = call.token || newest;
  return newest;
}

/** A range, because a proxy may answer the read of a single key from its cache. */
const noKeys = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0, 0) };

const { unavailable, deadlineExceeded, canceled, dataLoss } = grpcCode;
const cannotServe: ReadonlySet<number> = new Set([unavailable, deadlineExceeded, canceled, dataLoss]);

/** A late response makes its endpoint fail only once. */
function waitOf(call: Call, link: Link, nowMs: number): Wait {
  const { begunMs, terms } = call;
  const { failedMs } = link.health;
  if (call.isReceiving && nowMs - link.heardMs < silentMs) return 'receiving';
  if (call instanceof RequestCall && call.isAwaited && !terms.traits.isLong) {
    if (begunMs > failedMs && nowMs - Math.max(begunMs, link.answeredMs) >= silentMs) return 'overdue';
    return nowMs - begunMs >= slowMs ? 'slow' : 'none';
  }
  if (call instanceof StreamCall && call.overdueMs !== undefined) return call.overdueMs > failedMs ? 'overdue' : 'slow';
  if (link.pingWaitMs(nowMs) >= slowMs / 2) return 'slow';
  return terms.needsLeader && nowMs - Math.max(begunMs, link.streamedMs) >= silentMs ? 'quiet' : 'none';
}
