/** A load generator that writes random keys at a given rate and measures their latency. */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import { concatBytes, utf8 } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { kvService } from '../../../gen/api.js';
import { errorText } from '../failure.js';

export interface LoadOptions {
  readonly prefix: string;
  /** The number of concurrent writes. */
  readonly clients: number;
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The target rate. Unlimited by default. */
  readonly writesPerSecond?: number;
}

export class Load {
  readonly #caller: Caller;
  readonly #options: LoadOptions;
  readonly #tookSeconds: number[] = [];
  readonly #beganMs = performance.now();
  #endedMs = 0;
  #begun = 0;
  /** How often each error has occurred. */
  readonly errors = new Map<string, number>();

  constructor(caller: Caller, options: LoadOptions) {
    this.#caller = caller;
    this.#options = options;
  }

  get written(): number {
    return this.#tookSeconds.length;
  }

  /** Writes until `isOver` returns true, then waits for the outstanding writes. */
  async run(isOver: (begun: number, seconds: number) => boolean): Promise<void> {
    const client = async () => {
      while (!isOver(this.#begun, this.#seconds())) {
        const number = this.#begun++;
        await this.#turn(number);
        await this.#write();
      }
    };
    await Promise.all(Array.from({ length: this.#options.clients }, client));
    this.#endedMs = performance.now();
  }

  readonly #seconds = () => (performance.now() - this.#beganMs) / 1000;

  /** Waits until write `number` is due. */
  async #turn(number: number): Promise<void> {
    const { writesPerSecond } = this.#options;
    if (writesPerSecond === undefined) return;
    const waitMs = (number / writesPerSecond - this.#seconds()) * 1000;
    if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
  }

  async #write(): Promise<void> {
    const { prefix, keyBytes, valueBytes } = this.#options;
    const key = concatBytes([utf8(prefix), new Uint8Array(randomBytes(keyBytes))]);
    const beganMs = performance.now();
    try {
      await this.#caller.call(kvService.put, { key, value: new Uint8Array(valueBytes) });
      this.#tookSeconds.push((performance.now() - beganMs) / 1000);
    } catch (cause) {
      const text = errorText(cause);
      this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
    }
  }

  get writesPerSecond(): number {
    return this.written / ((this.#endedMs - this.#beganMs) / 1000);
  }

  get slowestSeconds(): number {
    return this.#tookSeconds.reduce((most, each) => Math.max(most, each), 0);
  }

  get deviationSeconds(): number {
    const mean = this.#tookSeconds.reduce((sum, each) => sum + each, 0) / this.written;
    const squares = this.#tookSeconds.reduce((sum, each) => sum + (each - mean) ** 2, 0);
    return Math.sqrt(squares / this.written);
  }
}
