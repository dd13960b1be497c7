/**
 * Decides which endpoint gets each call and stream. It reads no clock and does no I/O.
 *
 *     unproven ──► serving ◄──► failed
 *
 * The client stays with its current endpoint, and sends writes to the leader, until they fail. An endpoint fails if it
 * rejects calls, or if it is overtaken: its calls and its probe stay pending while another endpoint responds to a later
 * probe. A probe is a linearizable read. A timeout alone therefore never moves a client: during an election, on a slow
 * network or in an overloaded cluster, no member overtakes another.
 *
 * A failed endpoint serves again once a probe succeeds. The client returns to it only if it leads or is preferred.
 */

/** How long a probe may take before the other endpoints are probed too. Shorter for calls with short timeouts. */
const graceMsMax = 500;
const graceMsMin = 100;
/** When a stall of the whole cluster ends, all members respond within about this time of each other. */
const slackMsMax = 100;
/** After an endpoint has been suspected this long, even another endpoint's rejection of a probe overtakes it. */
const rejectGraceMs = 1_000;
/** How long an endpoint counts as healthy, without another probe, after it has served a request. */
const healthTtlMs = 1_000;
/** Probe intervals: for an endpoint with a quiet stream, and for a failed endpoint that leads or is preferred. */
const quietProbeMs = 10_000;
const returnProbeMs = 2_000;
/** How long an outage must last before streams move to another endpoint. Resuming a stream is costly. */
const streamMoveMs = 2_000;
/** How long an endpoint has to connect and respond before the next one is tried too. */
const headStartMs = 250;
const leaderSearchMs = 30_000;

const never = Number.NEGATIVE_INFINITY;

/**
 * What the open calls at an endpoint are waiting for.
 *
 *     quiet      a stream has had no message for a while
 *     slow       a response is late
 *     overdue    a response is so late that the endpoint stays suspected until it arrives, even if probes succeed
 *     receiving  a large message is arriving, and all others queue behind it
 */
export type Wait = 'none' | 'quiet' | 'slow' | 'overdue' | 'receiving';

export type ProbeResult = 'served' | 'rejected' | 'noResponse';

interface Suspicion {
  readonly sinceMs: number;
  readonly graceMs: number;
  isOverdue: boolean;
  /** When the endpoint will be marked as failed. Infinite until another endpoint has overtaken it. */
  failsAtMs: number;
}

/** The state of one endpoint. Only `Router` changes it. */
export class Health {
  state: 'unproven' | 'serving' | 'failed' = 'unproven';
  suspicion: Suspicion | undefined = undefined;
  /** When the outstanding probe was sent. */
  probeSentMs: number | undefined = undefined;
  probeEndedMs = never;
  /** True if the last probe on the current connection timed out. */
  probeTimedOut = false;
  quietProbedMs = never;
  servedMs = never;
  failedMs = never;
  /** When a failed endpoint's outage started, including the time during which it was only suspected. */
  outageStartMs = never;

  get needsProbe(): boolean {
    return this.state !== 'serving' || this.suspicion !== undefined;
  }

  isUnresponsive(nowMs: number): boolean {
    return this.probeTimedOut || nowMs - (this.probeSentMs ?? nowMs) >= graceMsMax;
  }

  /** Whether the endpoint has been suspected for so long that the other endpoints are probed. */
  isPastGrace(nowMs: number): boolean {
    return this.suspicion !== undefined && nowMs - this.suspicion.sinceMs >= this.suspicion.graceMs;
  }
}

export interface Routable {
  readonly health: Health;
  readonly isPreferred: boolean;
  readonly isOpen: boolean;
  /** Whether a connection is worth waiting for. */
  mayConnectSoon(nowMs: number): boolean;
}

export interface RouterPorts<Target> {
  /** Sends a probe. The result arrives through `onProbeResult`. */
  probe(target: Target): void;
  /** Asks whether `target` is the leader. The result arrives through `observeRole`. */
  checkIfLeader(target: Target): void;
}

export class Router<Target extends Routable> {
  /** True while all endpoints are being probed. Ticks must be frequent then. */
  isProbingAll = false;
  readonly #ports: RouterPorts<Target>;
  #all: readonly Target[] = [];
  #current: Target | undefined = undefined;
  #routedMs = never;
  /** The last tick at which the current endpoint was not known to serve. */
  #unsettledMs = never;
  #term = 0;
  #leader: Target | undefined = undefined;
  /** The endpoints that the search for the leader has not checked yet. */
  #leaderCandidates: Target[] = [];
  #checkedMs = never;
  #leaderSearchedMs = never;

  constructor(ports: RouterPorts<Target>) {
    this.#ports = ports;
  }

  /** Sets the endpoints, in the order in which they are first tried. */
  setEndpoints(all: readonly Target[]): void {
    this.#all = all;
    this.#leaderCandidates = this.#leaderCandidates.filter((target) => all.includes(target));
    if (this.#current === undefined || !all.includes(this.#current)) this.#current = all[0];
    if (this.#leader === undefined || !all.includes(this.#leader)) this.#forgetLeader();
  }

  // Routing

  /** The endpoint that gets reads and streams. */
  get current(): Target | undefined {
    return this.#current;
  }

  /** Returns an endpoint with a connection, or undefined if the call should wait for one. */
  route(isWrite: boolean, nowMs: number): Target | undefined {
    this.#routedMs = nowMs;
    if (isWrite) {
      const leader = this.#leader;
      if (leader === undefined) this.#searchLeader(nowMs);
      else if (leader.isOpen && leader.health.state === 'serving' && !leader.health.isPastGrace(nowMs)) return leader;
    }
    const current = this.#current;
    return current?.isOpen === true && current.health.state !== 'failed' ? current : this.#switchEndpoint(nowMs);
  }

  #switchEndpoint(nowMs: number): Target | undefined {
    const mayServeSoon = (target: Target) => target.health.state !== 'failed' && target.mayConnectSoon(nowMs);
    const next = this.ranked(nowMs).find((target) => target.isOpen || mayServeSoon(target));
    if (next?.isOpen !== true) return undefined;
    this.#current = next;
    this.#expireHealth(next, nowMs);
    if (next.health.state === 'unproven') this.#suspect(next, graceMsMax, nowMs);
    return next;
  }

  /** All endpoints, best first. Each penalty outweighs all later ones, and the oldest failure breaks a tie. */
  ranked(nowMs: number): Target[] {
    const recentMs = Math.max(nowMs - healthTtlMs, this.#current?.health.outageStartMs ?? never);
    const penaltyOf = ({ health, isPreferred, isOpen }: Target) => {
      const hasFailed = health.state === 'failed';
      const others = hasFailed ? [] : [!isPreferred, health.servedMs < recentMs, !isOpen];
      return [health.isUnresponsive(nowMs), hasFailed, ...others].reduce(
        (sum, has, at) => sum + Number(has) / 2 ** at,
        0,
      );
    };
    return this.#all.toSorted((a, b) => penaltyOf(a) - penaltyOf(b) || a.health.failedMs - b.health.failedMs || 0);
  }

  /**
   * Whether a call that cannot be sent twice should wait, for at most `waitMs`, until `target` has responded to a probe
   * or has been overtaken.
   */
  shouldAwaitProbe(target: Target, waitMs: number, nowMs: number): boolean {
    const { health } = target;
    if (health.state !== 'unproven') return false;
    this.#suspect(target, waitMs / 3, nowMs);
    return health.suspicion !== undefined && nowMs - health.suspicion.sinceMs < waitMs;
  }

  /** Whether even idle streams should move from this endpoint to another. */
  shouldMoveStreams({ health }: Target, nowMs: number): boolean {
    // After an election, each member first gets time to respond to its next probe.
    const isSettled = nowMs - this.#unsettledMs >= healthTtlMs;
    return health.state === 'failed' && nowMs - health.outageStartMs >= streamMoveMs && isSettled;
  }

  // Evidence

  /** Records that `target` has served a request that needs a quorum and its own disk. */
  served(target: Target, nowMs: number): void {
    const { health } = target;
    health.state = 'serving';
    health.servedMs = nowMs;
    health.probeTimedOut = false;
    if (health.suspicion?.isOverdue === false) health.suspicion = undefined;
    if (target.isPreferred && this.#current?.isPreferred === false) this.#current = target;
  }

  /** Records that `target` rejected a call. This also settles its probe, which may be waiting for a dead leader. */
  rejected(target: Target, nowMs: number): void {
    target.health.probeSentMs = undefined;
    target.health.probeTimedOut = false;
    this.failed(target, nowMs);
  }

  /** Marks an endpoint as failed, because it is unreachable or was overtaken. */
  failed({ health }: Target, nowMs: number): void {
    if (health.state !== 'failed') health.outageStartMs = health.suspicion?.sinceMs ?? nowMs;
    health.state = 'failed';
    health.failedMs = nowMs;
    health.suspicion = undefined;
  }

  disconnected({ health }: Target): void {
    if (health.state === 'serving') health.state = 'unproven';
    health.servedMs = never;
    health.probeTimedOut = false;
  }

  /** Records a timeout after `waitedMs`. Suspects `target` unless it has served a request recently. */
  timedOut(target: Target, waitedMs: number, nowMs: number): void {
    if (nowMs - target.health.servedMs >= graceMsMax) this.#suspect(target, waitedMs / 2, nowMs);
  }

  onProbeResult(target: Target, result: ProbeResult, nowMs: number): void {
    const { health } = target;
    const { probeSentMs: sentMs = nowMs } = health;
    health.probeSentMs = undefined;
    health.probeEndedMs = nowMs;
    health.probeTimedOut = result === 'noResponse' && target.isOpen;
    if (result === 'served') this.served(target, nowMs);
    else if (health.state !== 'failed') this.failed(target, nowMs);
    if (result === 'noResponse') return;
    for (const other of this.#all) {
      const { suspicion, state } = other.health;
      if (other === target || suspicion === undefined || sentMs < suspicion.sinceMs) continue;
      const earliestMs =
        suspicion.sinceMs + (result === 'served' || state === 'unproven' ? suspicion.graceMs : rejectGraceMs);
      suspicion.failsAtMs = Math.min(
        suspicion.failsAtMs,
        Math.max(earliestMs, nowMs + Math.min(nowMs - sentMs, slackMsMax)),
      );
    }
  }

  #expireHealth({ health }: Target, nowMs: number): void {
    if (health.state === 'serving' && nowMs - health.servedMs >= healthTtlMs) health.state = 'unproven';
  }

  #suspect(target: Target, graceMs: number, nowMs: number): void {
    const { health } = target;
    if (health.state === 'failed' || health.suspicion !== undefined || this.#all.length < 2) return;
    health.suspicion = suspicionOf(nowMs, clamp(graceMs, graceMsMin, graceMsMax));
    this.#probe(target, 0, nowMs);
  }

  /** Probes `target`, unless a probe is in flight or the last one ended less than `pauseMs` ago. */
  #probe(target: Target, pauseMs: number, nowMs: number): void {
    const { health } = target;
    if (health.probeSentMs !== undefined || nowMs - health.probeEndedMs < pauseMs) return;
    health.probeSentMs = nowMs;
    this.#ports.probe(target);
  }

  // Time

  tick(waitAt: (target: Target) => Wait, nowMs: number): void {
    this.isProbingAll = false;
    if (this.#all.length < 2) return;
    for (const target of this.#all) this.#evaluate(target, waitAt(target), nowMs);
    if (this.#current?.health.state === 'failed') this.#switchEndpoint(nowMs);
    if (this.#current?.health.state !== 'serving') this.#unsettledMs = nowMs;
    const isBusy = nowMs - this.#routedMs < returnProbeMs;
    for (const target of this.#all) {
      const { state, suspicion, outageStartMs, failedMs } = target.health;
      const isUsed = waitAt(target) !== 'none' || (isBusy && target === this.#current);
      const isDesired = target === this.#leader || (target.isPreferred && this.#current?.isPreferred === false);
      if (suspicion !== undefined && target.health.isPastGrace(nowMs))
        this.#probeAll(probeIntervalMs(nowMs - suspicion.sinceMs), nowMs);
      else if (state === 'failed' && isUsed) {
        // A rejected call finds another member through its own retries, so only stuck calls need frequent probes.
        const isStuck = ['slow', 'overdue'].includes(waitAt(target));
        const pauseMs = probeIntervalMs(nowMs - outageStartMs);
        if (this.#current?.health.state !== 'failed') this.#probe(target, pauseMs, nowMs);
        else this.#probeAll(isStuck ? pauseMs : returnProbeMs, nowMs);
      } else if (state !== 'serving' && isDesired && isBusy && nowMs - failedMs >= graceMsMax)
        this.#probe(target, state === 'failed' ? returnProbeMs : 0, nowMs);
    }
    this.#checkNextCandidate(nowMs);
  }

  #evaluate(target: Target, wait: Wait, nowMs: number): void {
    const { health } = target;
    if (health.state === 'failed') return;
    if (wait === 'overdue') {
      health.suspicion ??= suspicionOf(nowMs, 0);
      health.suspicion.isOverdue = true;
    } else if (wait === 'receiving' || health.suspicion?.isOverdue === true) health.suspicion = undefined;
    else if (wait === 'slow' && nowMs - health.servedMs >= healthTtlMs) this.#suspect(target, graceMsMax, nowMs);
    else if (wait === 'quiet' && nowMs - health.quietProbedMs >= quietProbeMs) {
      health.quietProbedMs = nowMs;
      this.#suspect(target, graceMsMax, nowMs);
    }
    if (health.suspicion !== undefined && nowMs >= health.suspicion.failsAtMs) this.failed(target, nowMs);
  }

  #probeAll(pauseMs: number, nowMs: number): void {
    this.isProbingAll = true;
    for (const target of this.#all) {
      // An endpoint may serve probes but reject other calls, so the others get a head start.
      const hasJustFailed = target === this.#current && nowMs - target.health.failedMs < headStartMs;
      if (!hasJustFailed) this.#probe(target, target.isOpen ? pauseMs : Math.min(pauseMs, graceMsMax), nowMs);
    }
  }

  // The leader

  /** Called with the Raft term of each response. */
  observeTerm(term: number): void {
    if (term <= this.#term) return;
    this.#term = term;
    this.#forgetLeader();
  }

  /** Forgets the term and the leader, because terms start over in a restored cluster. */
  restored(): void {
    this.#term = 0;
    this.#forgetLeader();
  }

  observeRole(target: Target, isLeader: boolean, nowMs: number): void {
    this.#checkedMs = never;
    if (!isLeader || !this.#all.includes(target)) return;
    this.#leader = target;
    this.#leaderCandidates = [];
    if (target !== this.#current) this.#expireHealth(target, nowMs);
  }

  #forgetLeader(): void {
    this.#leader = undefined;
    this.#leaderSearchedMs = never;
  }

  #searchLeader(nowMs: number): void {
    if (this.#term === 0 || nowMs - this.#leaderSearchedMs < leaderSearchMs) return;
    this.#leaderSearchedMs = nowMs;
    this.#leaderCandidates = this.ranked(nowMs);
  }

  /** Asks the next candidate whether it is the leader. Asking one at a time avoids unneeded connections. */
  #checkNextCandidate(nowMs: number): void {
    const next = nowMs - this.#checkedMs >= headStartMs ? this.#leaderCandidates.shift() : undefined;
    if (next === undefined) return;
    this.#checkedMs = nowMs;
    this.#ports.checkIfLeader(next);
  }
}

const suspicionOf = (sinceMs: number, graceMs: number): Suspicion => ({
  sinceMs,
  graceMs,
  isOverdue: false,
  failsAtMs: Infinity,
});

const clamp = (value: number, min: number, max: number): number => Math.min(Math.max(value, min), max);

/** The interval between probes grows with the length of an outage. */
const probeIntervalMs = (outageMs: number): number => clamp(outageMs / 10, 50, 1_000);
