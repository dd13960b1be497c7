/** A call with a single request. If its member is unresponsive, it can be hedged to another member. */
import type { Bytes } from '../../base/bytes.js';
import type { ClientCall } from '../../wire/grpc/client.js';
import { Call, type CallSettings } from './call.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';

const none: readonly ClientCall[] = [];

export abstract class RequestCall extends Call {
  /** Earlier attempts that are still pending after the call was hedged. They may still succeed. */
  protected slow: readonly ClientCall[] = none;

  constructor(
    dispatcher: Dispatcher,
    terms: CallSettings,
    readonly request: Bytes,
  ) {
    super(dispatcher, terms);
  }

  /** Whether a prompt response is expected, so that silence indicates a stalled member. */
  abstract readonly isAwaited: boolean;

  get isHedged(): boolean {
    return this.slow.length > 0;
  }

  get hasSlowAttempt(): boolean {
    return this.slow.some(({ ended }) => !ended);
  }

  /** Starts a hedged attempt at another member, without canceling the current one. */
  beginAlso(link: Link, token: string): void {
    if (this.current !== undefined) this.slow = [...this.slow, this.current];
    this.hasWaited = true;
    this.begin(link, token);
  }

  protected override cancelAttempts(): void {
    for (const call of this.slow) call.cancel();
    super.cancelAttempts();
  }
}
