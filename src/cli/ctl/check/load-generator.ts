/** A load generator that writes random keys at a given rate and measures their latency. */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { concatBytes, utf8 } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { kvService } from '../../../gen/api.js';
import { goErrorText } from '../failure.js';

export interface LoadOptions {
  readonly prefix: string;
  /** The number of concurrent writes. */
  readonly clients: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The target rate. Unlimited by default. */
  readonly writesPerSecond?: number;
}

export class LoadGenerator {
  readonly #caller: Caller;
  readonly #options: LoadOptions;
  readonly #latencySeconds: number[] = [];
  readonly #startedMs = performance.now();
  #endedMs = 0;
  #startedCount = 0;
  /** How often each error has occurred. */
  readonly errors = new Map<string, number>();

  constructor(caller: Caller, options: LoadOptions) {
    this.#caller = caller;
    this.#options = options;
  }

  get written(): number {
    return this.#latencySeconds.length;
  }

  /** Writes until `isDone` returns true, then waits for the outstanding writes. */
  async run(isDone: (started: number, seconds: number) => boolean): Promise<void> {
    const client = async () => {
      while (!isDone(this.#startedCount, this.#elapsedSeconds())) {
        const sequence = this.#startedCount++;
        await this.#waitUntilDue(sequence);
        await this.#write();
      }
    };
    await Promise.all(Array.from({ length: this.#options.clients }, client));
    this.#endedMs = performance.now();
  }

  readonly #elapsedSeconds = () => (performance.now() - this.#startedMs) / 1000;

  async #waitUntilDue(sequence: number): Promise<void> {
    const { writesPerSecond } = this.#options;
    if (writesPerSecond === undefined) return;
    const waitMs = (sequence / writesPerSecond - this.#elapsedSeconds()) * 1000;
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
  }

  async #write(): Promise<void> {
    const { prefix, keyBytes, valueBytes } = this.#options;
    const key = concatBytes([utf8(prefix), new Uint8Array(randomBytes(keyBytes))]);
    const startedMs = performance.now();
    try {
      await this.#caller.call(kvService.put, { key, value: new Uint8Array(valueBytes) });
      this.#latencySeconds.push((performance.now() - startedMs) / 1000);
    } catch (cause) {
      const text = goErrorText(cause);
      this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
    }
  }

  get writesPerSecond(): number {
    return this.written / ((this.#endedMs - this.#startedMs) / 1000);
  }

  get slowestSeconds(): number {
    return this.#latencySeconds.reduce((max, each) => Math.max(max, each), 0);
  }

  get stddevSeconds(): number {
    const mean = this.#latencySeconds.reduce((sum, each) => sum + each, 0) / this.written;
    const squares = this.#latencySeconds.reduce((sum, each) => sum + (each - mean) ** 2, 0);
    return Math.sqrt(squares / this.written);
  }
}
