/**
 * Keepalive: limits how often a client may ping, and pings the peer to find out whether it is still alive.
 *
 * The limits for clients are grpc-go's, because they decide when an etcd client is disconnected. A ping is a strike if
 * it arrives less than `minTimeMs` after the previous one (two hours if no call is open), unless this side has sent
 * headers or data in between. The third strike ends the connection.
 */
export interface KeepaliveLimits {
  /** Minimum time between two pings of a client. */
  readonly minTimeMs: number;
  /** Whether a client without open calls may ping as often as one with open calls. */
  readonly permitWithoutStream: boolean;
  /** This side pings after receiving nothing for this long. `Infinity` disables its pings. */
  readonly intervalMs: number;
  /**
   * An idle time shorter than `intervalMs` that also triggers a ping. Pings still stay `intervalMs` apart, so this
   * detects a dead peer sooner without exceeding the ping limit of a quiet one.
   */
  readonly idleMs?: number;
  /** Time limit for the ack of a ping. */
  readonly timeoutMs: number;
}

/** etcd's values. */
export const keepaliveDefaults: KeepaliveLimits = {
  minTimeMs: 5_000,
  permitWithoutStream: false,
  intervalMs: 7_200_000,
  timeoutMs: 20_000,
};

const strikesMax = 2;
/** Added to `minTimeMs`, because network jitter can make two pings arrive closer together than they were sent. */
const jitterMs = 1_000;
const idleMinTimeMs = 7_200_000;

export class Keepalive {
  #strikes = 0;
  #lastPeerPingMs = Number.NEGATIVE_INFINITY;
  #lastReceivedMs: number;
  #pingSentMs = -1;
  #lastPingSentMs = Number.NEGATIVE_INFINITY;
  #isSuspected = false;

  constructor(
    readonly limits: KeepaliveLimits,
    nowMs: number,
  ) {
    this.#lastReceivedMs = nowMs;
  }

  /** When the unacknowledged ping was sent, or -1 if there is none. */
  get pingSentMs(): number {
    return this.#pingSentMs;
  }

  /** Records a ping from the peer. Returns false if the peer pings too often. */
  recordPing(nowMs: number, sentSinceLast: boolean, streams: number): boolean {
    const sinceMs = nowMs - this.#lastPeerPingMs;
    this.#lastPeerPingMs = nowMs;
    if (sentSinceLast) {
      this.#strikes = 0;
      return true;
    }
    const minTimeMs = streams === 0 && !this.limits.permitWithoutStream ? idleMinTimeMs : this.limits.minTimeMs;
    if (sinceMs < minTimeMs) this.#strikes++;
    return this.#strikes <= strikesMax;
  }

  /**
   * Marks the peer as unresponsive to calls, so that it is pinged as soon as its ping limit allows. The limit still
   * applies, because the peer may only be slow.
   */
  suspect(): void {
    this.#isSuspected = true;
  }

  /** Records that the peer has sent something. */
  recordActivity(nowMs: number): void {
    this.#isSuspected = false;
    this.#lastReceivedMs = nowMs;
    this.#pingSentMs = -1;
  }

  /** What to do now: nothing, send a ping, or treat the peer as dead. */
  poll(nowMs: number): 'nothing' | 'ping' | 'dead' {
    if (this.#pingSentMs >= 0) return nowMs - this.#pingSentMs >= this.limits.timeoutMs ? 'dead' : 'nothing';
    const { intervalMs, idleMs = intervalMs, minTimeMs } = this.limits;
    const gapMs = this.#isSuspected ? Math.min(intervalMs, minTimeMs + jitterMs) : intervalMs;
    if (nowMs - this.#lastReceivedMs < idleMs || nowMs - this.#lastPingSentMs < gapMs) return 'nothing';
    this.#pingSentMs = nowMs;
    this.#lastPingSentMs = nowMs;
    return 'ping';
  }
}
