/** The client URLs of the cluster behind the proxy. A URL that fails is skipped for a while. */
import { performance } from 'node:perf_hooks';
import { Random } from '../../base/random.js';

export class Upstreams {
  #urls: readonly string[] = [];
  /** When each URL that has failed may be used again. */
  readonly #failedUntilMs = new Map<string, number>();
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
    for (const url of this.#failedUntilMs.keys()) if (!urls.includes(url)) this.#failedUntilMs.delete(url);
  }

  /** The usable URLs, in the order to try them. */
  get available(): readonly string[] {
    const nowMs = this.#nowMs();
    return this.#urls.filter((url) => (this.#failedUntilMs.get(url) ?? 0) <= nowMs);
  }

  /** Whether the URL has failed, and has not answered since. */
  isSuspect(url: string): boolean {
    return this.#failedUntilMs.has(url);
  }

  answered(url: string): void {
    this.#failedUntilMs.delete(url);
  }

  failed(url: string): void {
    this.#failedUntilMs.set(url, this.#nowMs() + this.#failureWaitMs);
  }
}
