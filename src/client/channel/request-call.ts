/** A call with one request. If its member does not answer, another one can be asked as well. */
import type { Bytes } from '../../base/bytes.js';
import type { ClientCall } from '../../wire/grpc/client.js';
import { Call, type CallSettings } from './call.js';
import type { Dispatcher } from './dispatcher.js';
import type { Link } from './link.js';

const none: readonly ClientCall[] = [];

export abstract class RequestCall extends Call {
  /** Attempts that take long, while another member was asked. They may still succeed. */
  protected slow: readonly ClientCall[] = none;

  constructor(
    dispatcher: Dispatcher,
    terms: CallSettings,
    readonly request: Bytes,
  ) {
    super(dispatcher, terms);
  }

  /** Whether a member that says nothing for a while does not work. */
  abstract readonly isAwaited: boolean;

  /** Asks another member, too. */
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
