/** Recent requests that took over 100 ms, with the time spent in each step. They are also logged as "trace" lines. */
import type { Trace } from '../../rpc/request-traces.js';
import type { SlowRequest } from './views.js';

const requestsMax = 200;
/** Details are truncated, because keys can be long and dashboards poll this list every few seconds. */
const charsMax = 200;

export class SlowRequests {
  readonly #wallMs: () => number;
  #newest: readonly SlowRequest[] = [];

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  /** Newest first. */
  get newest(): readonly SlowRequest[] {
    return this.#newest;
  }

  add({ operation, details, tookMs, steps, client }: Trace): void {
    const request = {
      endedMs: Math.round(this.#wallMs()),
      operation,
      ...(client !== undefined && { client }),
      details: details.map(([name, value]) => [name, shortened(String(value))] as const),
      tookMs: Math.round(tookMs),
      steps: steps.map(([name, stepMs]) => [name, Math.round(stepMs)] as const),
    };
    this.#newest = [request, ...this.#newest.slice(0, requestsMax - 1)];
  }
}

const shortened = (text: string): string => (text.length > charsMax ? `${text.slice(0, charsMax)}…` : text);
