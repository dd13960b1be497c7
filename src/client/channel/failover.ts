/**
 * Connects the `Router` to the open calls. It reports how long they have waited, sends the router's probes, and moves
 * calls away from failed endpoints.
 *
 * A read is hedged, and the first response wins. A write may have been applied, so it is not hedged, except to revoke
 * one of the `FreshLeases`. A stream's owner is notified, because only it knows where to resume.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Init, Method } from '../../base/message-table.js';
import { kvService, maintenanceService } from '../../gen/api.js';
import { grpcCode } from '../../wire/grpc/service.js';
import { EtcdError } from '../errors.js';
import type { Call, CallSettings } from './call.js';
import { FreshLeases } from './fresh-leases.js';
import type { Link } from './link.js';
import { loginPath } from './method-traits.js';
import { RequestCall } from './request-call.js';
import { canHedge, isTokenRejected, provesHealth } from './retry-policy.js';
import { type ProbeResult, Router, type Wait } from './router.js';
import { StreamCall } from './stream-call.js';

const slowMs = 1_000;
const stallMs = 2_000;
/** A tick ignores calls younger than this. */
const callAgeMsMin = 200;
/**
 * A longer gap between ticks means that the process was paused and may have unread responses, so the tick is skipped.
 * Further late ticks in a row are not skipped, because some programs block their event loop constantly.
 */
const pauseGapMs = 1_000;
/** How long a call may wait for an endpoint to prove healthy. It waits at most a third of its own timeout. */
const probeWaitMsMax = 1_500;
/** Probes trigger a login at most this often, because logins are costly and an endpoint may reject every token. */
const loginIntervalMs = 30_000;

const probeSettings = { timeoutMs: 10_000, isBackground: true, isProbe: true } as const;
/** In order of precedence, lowest first. An endpoint gets the highest value among its calls. */
const waitPrecedence: readonly Wait[] = ['none', 'quiet', 'slow', 'overdue', 'receiving'];

export interface FailoverHost {
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    settings: Partial<CallSettings> & Pick<CallSettings, 'timeoutMs'>,
  ): Promise<Response>;
  hedge(call: RequestCall, link: Link): void;
  token(): string;
  calls(): Iterable<Call>;
  renewToken(): void;
  /** Called when queued calls may be able to start. */
  changed(): void;
}

export class Failover {
  readonly router = new Router<Link>({
    probe: (link) => void this.#probe(link),
    checkIfLeader: (link) => void this.#checkIfLeader(link),
  });
  readonly #host: FailoverHost;
  readonly #freshLeases = new FreshLeases();
  #tickedMs = 0;
  #wasLate = false;
  #nextLoginMs = 0;

  constructor(host: FailoverHost) {
    this.#host = host;
  }

  /** Whether a call should wait until `link` is known to be healthy, because the call cannot move once it is sent. */
  shouldDelay(call: Call, link: Link, nowMs: number): boolean {
    if (link.health.state !== 'unproven') return false;
    const { traits, needsLeader, timeoutMs } = call.settings;
    const isPinned =
      call instanceof RequestCall ? !traits.isLocal && !this.#canHedge(call) : needsLeader && !traits.isRenewal;
    const shareMs = timeoutMs / 3 || Number.POSITIVE_INFINITY;
    return (
      isPinned &&
      nowMs - call.createdMs < shareMs &&
      this.router.shouldAwaitProbe(link, Math.min(shareMs, probeWaitMsMax), nowMs)
    );
  }

  received({ link, settings, request, isHedged }: RequestCall, response: Bytes): void {
    const { path } = settings.traits;
    this.#freshLeases.observe(path, request, response);
    if (link === undefined || isHedged || settings.link !== undefined) return;
    if (settings.isBackground !== true) link.respondedMs = link.lastReceivedMs;
    if (!link.health.needsProbe || !provesHealth(path, request)) return;
    this.router.served(link, performance.now());
    this.#host.changed();
  }

  /** Called when a call that was sent has timed out, or its caller has given up. */
  onAbandoned({ link, settings, createdMs }: Call, nowMs: number): void {
    if (link?.isOpen !== true || settings.link !== undefined) return;
    // In an idle cluster, an etcd member can respond to probes while its stalled disk blocks all logins.
    if (settings.traits.path === loginPath) this.router.failed(link, nowMs);
    else this.router.timedOut(link, nowMs - createdMs, nowMs);
  }

  /** Reports wait times to the router, hedges stuck calls and notifies stalled streams. `calls` is oldest first. */
  tick(calls: Iterable<Call>, nowMs: number): void {
    const isLate = nowMs - this.#tickedMs > pauseGapMs;
    const wasPaused = isLate && !this.#wasLate;
    this.#tickedMs = nowMs;
    this.#wasLate = isLate;
    const waiting = new Map<Call, Link>();
    const waitsAt = new Map<Link, Wait>();
    const waitAt = (link: Link) => waitsAt.get(link) ?? 'none';
    for (const call of calls) {
      if (nowMs - call.createdMs < callAgeMsMin) break;
      const { link, settings } = call;
      if (link === undefined || !call.isInFlight || settings.link !== undefined) continue;
      const wait = waitOf(call, link, nowMs);
      if (waitPrecedence.indexOf(wait) > waitPrecedence.indexOf(waitAt(link))) waitsAt.set(link, wait);
      if (settings.traits.isRenewal) link.lastRenewingMs = nowMs;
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
    if (nowMs - call.sentMs < Math.min(stallMs, call.settings.timeoutMs / 2 || stallMs)) return;
    if (link.health.state !== 'failed' && nowMs - Math.max(link.respondedMs, call.sentMs) < stallMs) return;
    if (!call.expectsPromptReply || call.hasPendingEarlierAttempt) return;
    const other = this.router.route(false, nowMs);
    if (other === undefined || other === link || other.health.isUnresponsive(nowMs)) return;
    if (this.#canHedge(call)) this.#host.hedge(call, other);
  }

  #notifyIfDue(call: StreamCall<unknown, unknown>, link: Link, nowMs: number): void {
    // Lease renewals are fastest at the leader, and routing a write starts the search for the leader.
    if (call.overdueMs !== undefined) this.router.route(call.settings.traits.isWrite, nowMs);
    if (link.health.state !== 'failed') return;
    const isAlive = link.pingWaitMs(nowMs) < stallMs;
    const isAbandoned =
      call.settings.needsLeader && nowMs - link.streamedMs >= stallMs && this.router.shouldMoveStreams(link, nowMs);
    if (isAlive && !isAbandoned && call.overdueMs === undefined) return;
    const other = this.router.route(call.settings.traits.isWrite, nowMs);
    if (other !== link && other?.health.needsProbe === false) call.notifyStalled(isAlive);
  }

  #canHedge({ settings: { traits }, request }: RequestCall): boolean {
    return canHedge(traits.path, request) || this.#freshLeases.isRevocation(traits.path, request);
  }

  async #probe(link: Link): Promise<void> {
    // Without a token, etcd takes the user from the client certificate, and logs an error if there is none.
    const settings = { ...probeSettings, link, token: this.#host.token() || tokenOfStreams(this.#host.calls()) };
    // A member confirms a `Range` with the leader before it checks the token, so even a rejected token proves health.
    // But the client returns to a preferred endpoint only if its token works there.
    const needsToken = link.isPreferred && link.health.state === 'failed';
    const result = await this.#host.call(kvService.range, { ...emptyRange, countOnly: true, limit: 1 }, settings).then(
      () => 'served' as const,
      (cause: unknown) => this.#resultOf(cause, link, needsToken),
    );
    this.router.onProbeResult(link, result, performance.now());
    this.#host.changed();
  }

  #resultOf(cause: unknown, link: Link, needsToken: boolean): ProbeResult {
    if (!(cause instanceof EtcdError) || !link.isOpen || cause.is('contextDeadlineExceeded')) return 'noResponse';
    if (isTokenRejected(cause.text)) {
      // A member forgets a token after a restart or a period of disuse. A new token reaches all members.
      if (performance.now() >= this.#nextLoginMs) {
        this.#nextLoginMs = performance.now() + loginIntervalMs;
        this.#host.renewToken();
      }
      return needsToken ? 'rejected' : 'served';
    }
    return unhealthyCodes.has(cause.code) || cause.is('notSupportedForLearner') ? 'rejected' : 'served';
  }

  async #checkIfLeader(link: Link): Promise<void> {
    const settings = { ...probeSettings, link, needsLeader: false, token: this.#host.token() };
    const status = await this.#host.call(maintenanceService.status, {}, settings).catch(() => undefined);
    this.router.observeRole(link, status !== undefined && status.leader === status.header?.memberId, performance.now());
  }
}

/** Returns a token from a working stream, for a proxy, which has none of its own. etcd may hang on an untried token. */
function tokenOfStreams(calls: Iterable<Call>): string {
  let newest = '';
  for (const call of calls) if (call instanceof StreamCall && call.hasResponded) newest = call.token || newest;
  return newest;
}

/** Probes read a range, because a proxy may serve a single key from its cache. */
const emptyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0, 0) };

const { unavailable, deadlineExceeded, canceled, dataLoss } = grpcCode;
const unhealthyCodes: ReadonlySet<number> = new Set([unavailable, deadlineExceeded, canceled, dataLoss]);

/** Classifies a call's wait. A late response counts as `overdue` only until its endpoint is marked as failed. */
function waitOf(call: Call, link: Link, nowMs: number): Wait {
  const { sentMs, settings } = call;
  const { failedMs } = link.health;
  if (call.isReceiving && nowMs - link.lastReceivedMs < stallMs) return 'receiving';
  if (call instanceof RequestCall && call.expectsPromptReply && !settings.traits.isLongRunning) {
    if (sentMs > failedMs && nowMs - Math.max(sentMs, link.respondedMs) >= stallMs) return 'overdue';
    return nowMs - sentMs >= slowMs ? 'slow' : 'none';
  }
  if (call instanceof StreamCall && call.overdueMs !== undefined) return call.overdueMs > failedMs ? 'overdue' : 'slow';
  if (link.pingWaitMs(nowMs) >= slowMs / 2) return 'slow';
  return settings.needsLeader && nowMs - Math.max(sentMs, link.streamedMs) >= stallMs ? 'quiet' : 'none';
}
