/** A call with a single request. If its member is unresponsive, it can be hedged to another member. */
import type { Bytes } from '../../base/bytes.js';
import type { ClientCall } from '../../wire/grpc/client.js';
import { Call, type CallSettings } from './call.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';

const none: readonly ClientCall[] = [];

export abstract class RequestCall extends Call {
  /** Earlier attempts that are still pending after the call was hedged. They may still succeed. */
  protected earlierAttempts: readonly ClientCall[] = none;

  constructor(
    dispatcher: Dispatcher,
    settings: CallSettings,
    readonly request: Bytes,
  ) {
    super(dispatcher, settings);
  }

  /** If true, a long wait for the response indicates a stalled member. */
  abstract readonly expectsPromptReply: boolean;

  get isHedged(): boolean {
    return this.earlierAttempts.length > 0;
  }

  get hasPendingEarlierAttempt(): boolean {
    return this.earlierAttempts.some(({ ended }) => !ended);
  }

  /** Starts a hedged attempt at another member, without canceling the current one. */
  hedge(link: Link, token: string): void {
    if (this.current !== undefined) this.earlierAttempts = [...this.earlierAttempts, this.current];
    this.hasWaited = true;
    this.start(link, token);
  }

  protected override cancelAttempts(): void {
    for (const call of this.earlierAttempts) call.cancel();
    super.cancelAttempts();
  }
}
