/** Latency statistics, in the form that etcd's v2 API reports for followers. */
export class Latency {
  #sumMs = 0;
  #squaresMs = 0;
  successes = 0;
  failures = 0;
  currentMs = 0;
  lowestMs = Number.POSITIVE_INFINITY;
  highestMs = 0;

  observe(ms: number): void {
    this.successes++;
    this.currentMs = ms;
    this.#sumMs += ms;
    this.#squaresMs += ms * ms;
    this.lowestMs = Math.min(this.lowestMs, ms);
    this.highestMs = Math.max(this.highestMs, ms);
  }

  get averageMs(): number {
    return this.successes === 0 ? 0 : this.#sumMs / this.successes;
  }

  get deviationMs(): number {
    if (this.successes === 0) return 0;
    return Math.sqrt(Math.max(0, this.#squaresMs / this.successes - this.averageMs ** 2));
  }
}
