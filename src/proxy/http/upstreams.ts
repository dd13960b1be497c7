/** The client URLs of the cluster behind the proxy. A URL that fails is skipped for a while. */
import { performance } from 'node:perf_hooks';
import { Random } from '../../base/random.js';

const responsiveWindowMs = 250;

export class Upstreams {
  #urls: readonly string[] = [];
  /** When each URL that has failed may be used again. */
  readonly #failedUntilMs = new Map<string, number>();
  readonly #respondedMs = new Map<string, number>();
  readonly #failureWaitMs: number;
  readonly #random: Random;
  readonly #nowMs: () => number;

  constructor(failureWaitMs: number, seed: number, nowMs = () => performance.now()) {
    this.#failureWaitMs = failureWaitMs;
    this.#random = new Random(seed);
    this.#nowMs = nowMs;
  }

  /** Replaces the URLs and shuffles them, so that proxies do not all use the same member. */
  replace(urls: readonly string[]): void {
    this.#urls = this.#random.shuffle([...urls]);
    for (const times of [this.#failedUntilMs, this.#respondedMs])
      for (const url of times.keys()) if (!urls.includes(url)) times.delete(url);
  }

  /** The usable URLs, in the order to try them. */
  get available(): readonly string[] {
    const nowMs = this.#nowMs();
    return this.#urls.filter((url) => (this.#failedUntilMs.get(url) ?? 0) <= nowMs);
  }

  /** Whether the URL has responded so recently that its member probably still serves. */
  isResponsive(url: string): boolean {
    return this.#nowMs() - (this.#respondedMs.get(url) ?? Number.NEGATIVE_INFINITY) < responsiveWindowMs;
  }

  responded(url: string): void {
    this.#respondedMs.set(url, this.#nowMs());
  }

  failed(url: string): void {
    this.#respondedMs.delete(url);
    this.#failedUntilMs.set(url, this.#nowMs() + this.#failureWaitMs);
  }
}
