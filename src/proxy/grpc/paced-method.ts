/**
 * Spreads costly requests over turns. Rewriting a wide transaction for a namespace takes milliseconds, and one turn can
 * deliver hundreds of them. Leases would expire while their renewals wait for that turn to end.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Call, Method } from '../../wire/grpc/service.js';

/** Requests up to this size never wait. */
const smallBytes = 256;
const turnMsMax = 5;

export class PacedMethod implements Method {
  readonly kind = 'unary';
  readonly #inner: Method;
  readonly #waiting = new Map<Call, Bytes>();
  /** The time that this turn has spent on large requests. Undefined if there were none. */
  #spentMs: number | undefined;

  constructor(inner: Method) {
    this.#inner = inner;
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    if (end - start <= smallBytes) return this.#inner.message(call, bytes, start, end);
    if (this.#hasTime) this.#run(call, bytes, start, end);
    else this.#waiting.set(call, bytes.slice(start, end));
  }

  get #hasTime(): boolean {
    return (this.#spentMs ?? 0) < turnMsMax;
  }

  #run(call: Call, bytes: Bytes, start: number, end: number): void {
    if (this.#spentMs === undefined) setImmediate(() => this.#nextTurn());
    const startedMs = performance.now();
    this.#inner.message(call, bytes, start, end);
    this.#spentMs = (this.#spentMs ?? 0) + performance.now() - startedMs;
  }

  #nextTurn(): void {
    this.#spentMs = undefined;
    for (const [call, request] of this.#waiting) {
      if (!this.#hasTime) return;
      this.#waiting.delete(call);
      this.#run(call, request, 0, request.length);
    }
  }

  canceled(call: Call, byServer?: boolean): void {
    if (!this.#waiting.delete(call)) this.#inner.canceled?.(call, byServer);
  }

  drained(call: Call): void {
    this.#inner.drained?.(call);
  }
}
