/** Reports slow calls when they end. */
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Call, Method } from './service.js';

export interface SlowCall {
  readonly call: Call;
  /**
   * A response that is sent in parts is reported when it starts, and again when all of it has been sent. A call is
   * `abandoned` if it ends without a status, as when its client gives up.
   */
  readonly stage: 'complete' | 'started' | 'sent' | 'abandoned';
  readonly tookMs: number;
  readonly requestBytes: number;
  /** The request. Available only if the method responded synchronously, because the buffer is reused afterwards. */
  readonly request: Bytes | undefined;
  /** The response. Empty if the call failed, or if the response is so long that it is sent in parts. */
  readonly response: Bytes;
  readonly responseBytes: number;
  /** Why the call failed. Empty if it did not. */
  readonly error: string;
}

export interface SlowCallOptions {
  /** Calls that take no longer than this are not reported. */
  readonly longerThanMs: number;
  /** The clock that drives the connections. */
  readonly clock: () => number;
  readonly onSlow: (slow: SlowCall) => void;
}

interface TimedCall extends Call {
  readonly startedMs: number;
  readonly requestBytes: number;
}

export class SlowCalls {
  readonly #options: SlowCallOptions;
  /** The call whose request is being delivered in `#bytes[#start, #end)`. */
  #currentCall: Call | undefined;
  #bytes = noBytes;
  #start = 0;
  #end = 0;

  constructor(options: SlowCallOptions) {
    this.#options = options;
  }

  /** Passes the request of a call to its method. */
  deliver(method: Method, call: Call, bytes: Bytes, start: number, end: number): void {
    this.#currentCall = call;
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    method.message(call, bytes, start, end);
    this.#currentCall = undefined;
  }

  /** Reports the call if it was slow. Call this just before it ends. `bytes[start, end)` is the response. */
  reportEnd(call: TimedCall, bytes: Bytes, start: number, end: number, error = ''): void {
    if (this.#isSlow(call))
      this.#report(call, {
        stage: 'complete',
        response: bytes.subarray(start, end),
        responseBytes: end - start,
        error,
      });
  }

  /** Reports a slow response that is sent in parts. Call this before the first part and after the last. */
  reportStage(stage: 'started' | 'sent', call: TimedCall, responseBytes: number): void {
    if (this.#isSlow(call)) this.#report(call, { stage, response: noBytes, responseBytes, error: '' });
  }

  reportAbandoned(call: TimedCall, error: string): void {
    if (this.#isSlow(call)) this.#report(call, { stage: 'abandoned', response: noBytes, responseBytes: 0, error });
  }

  #isSlow({ startedMs }: TimedCall): boolean {
    const { longerThanMs, clock } = this.#options;
    return clock() - startedMs > longerThanMs;
  }

  #report(call: TimedCall, outcome: Omit<SlowCall, 'call' | 'tookMs' | 'requestBytes' | 'request'>): void {
    const { clock, onSlow } = this.#options;
    const tookMs = clock() - call.startedMs;
    const request = this.#currentCall === call ? this.#bytes.subarray(this.#start, this.#end) : undefined;
    onSlow({ call, tookMs, requestBytes: call.requestBytes, request, ...outcome });
  }
}
