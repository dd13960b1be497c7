/**
 * A token bucket that limits what a peer may do. It refills with time and with useful work.
 *
 * Every known HTTP/2 flood consists of frames that cost the sender little and advance no call. Each such frame costs a
 * token, and each frame that advances a call earns some. A peer that runs out of tokens loses its connection.
 */
export class TokenBucket {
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

  earn(tokens: number): void {
    this.#tokens = Math.min(this.tokensMax, this.#tokens + tokens);
  }
}
