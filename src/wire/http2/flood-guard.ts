/**
 * Protects against HTTP/2 floods by limiting the useless work that a client can cause.
 *
 * There are two budgets: one for overhead frames (pings, settings, empty DATA), and one for canceled calls. Calls that
 * complete refill both. A client that overdraws either is disconnected.
 *
 * Rule: waiting is never penalised. Canceling a call late, or after its request, costs nothing.
 */

const overheadFramesMax = 10_000;
const overheadFramesPerSecond = 1_000;
/**
 * Overhead frames allowed per step: a call opened or ended, or a DATA frame sent to the client. They cover the window
 * updates, pings and late END_STREAMs of a well-behaved client.
 */
const overheadFramesPerStep = 3;
const resetsMax = 2_000;
const resetsPerSecond = 200;
/** A new connection starts with less, so that a disconnected client gains nothing by reconnecting. */
const resetsInitial = 500;
/** Canceling a call later than this is free. When the disk is slow, all waiting clients may cancel at once. */
const rapidResetWindowMs = 100;
/** Queued large requests may time out before they are sent. Every this many bytes earn one free early cancel. */
const bytesPerEarlyCancel = 512;
const earlyCancelsMax = 100_000;

/** The price of each offence, in canceled calls. */
export const penalty = {
  /** The client canceled the call (CVE-2023-44487). */
  canceledCall: 1,
  /** The client made the server reset the stream (CVE-2025-8671). Honest clients never do. */
  protocolViolation: 4,
  /** The header list exceeds the limit. Its fields must be decoded anyway, because they change the HPACK table. */
  longHeaderList: 200,
} as const;

export class FloodGuard {
  readonly #overheadFrames: TokenBucket;
  readonly #resets: TokenBucket;
  /** Calls opened and ended since overhead frames were last charged. */
  #steps = 0;
  #earlyCancelsLeft = 0;

  constructor(nowMs: number) {
    this.#overheadFrames = new TokenBucket(overheadFramesMax, overheadFramesPerSecond, nowMs);
    this.#resets = new TokenBucket(resetsMax, resetsPerSecond, nowMs, resetsInitial);
  }

  callStarted(): void {
    this.#steps++;
  }

  dataReceived(bytes: number): void {
    if (this.#earlyCancelsLeft < earlyCancelsMax) this.#earlyCancelsLeft += Math.floor(bytes / bytesPerEarlyCancel);
  }

  /** Spends one credit for a call that was canceled before its request arrived. False if there is none left. */
  trySpendEarlyCancel(): boolean {
    return this.#earlyCancelsLeft > 0 && this.#earlyCancelsLeft-- > 0;
  }

  /** Called when a complete response has been sent. */
  callEnded(): void {
    this.#steps++;
    this.#resets.refill(1);
  }

  /**
   * Charges for overhead frames, after crediting the DATA frames that the server has sent since the last charge.
   * Returns false when the budget is overdrawn.
   */
  chargeFrames(nowMs: number, frames: number, dataFramesSent: number): boolean {
    const steps = this.#steps + dataFramesSent;
    if (steps > 0) this.#overheadFrames.refill(steps * overheadFramesPerStep);
    this.#steps = 0;
    return this.#overheadFrames.spend(nowMs, frames);
  }

  /** Charges for wasted work, in canceled calls. Returns false when the budget is overdrawn. */
  charge(nowMs: number, resets: number): boolean {
    return this.#resets.spend(nowMs, resets);
  }

  /** Like `charge`, for a call that was reset `ageMs` after it was opened. */
  chargeCall(nowMs: number, ageMs: number, resets: number): boolean {
    return ageMs >= rapidResetWindowMs || this.charge(nowMs, resets);
  }
}

/**
 * A token bucket that limits what a peer may do. It refills with time and with useful work.
 *
 * Each useless frame costs a token, and each useful one earns some. A peer that runs out of tokens loses its
 * connection.
 */
class TokenBucket {
  #tokens: number;
  #filledMs: number;

  constructor(
    readonly tokensMax: number,
    readonly perSecond: number,
    nowMs: number,
    /** Initial number of tokens. */
    tokens = tokensMax,
  ) {
    this.#tokens = tokens;
    this.#filledMs = nowMs;
  }

  /** Takes tokens from the bucket. Returns false if the peer has overspent. */
  spend(nowMs: number, tokens = 1): boolean {
    this.#tokens -= tokens;
    if (this.#tokens >= 0) return true;
    this.#tokens = Math.min(this.tokensMax, this.#tokens + ((nowMs - this.#filledMs) * this.perSecond) / 1000);
    this.#filledMs = nowMs;
    return this.#tokens >= 0;
  }

  refill(tokens: number): void {
    this.#tokens = Math.min(this.tokensMax, this.#tokens + tokens);
  }
}
