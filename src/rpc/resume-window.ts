/**
 * A client whose watch stream was ended for a new login logs in again and resumes. If users or permissions change once
 * more at that moment, its new token is refused too, and clients take a refused watch as final. So for a short while,
 * that refusal ends the stream again instead. It does not do so for ever, because some clients cannot log in again.
 */
import { errors, statusText } from '../wire/errors.js';

const windowMs = 5000;
const endedLogins = [errors.invalidAuthToken, errors.authOldRevision].map(statusText);

export class ResumeWindow {
  readonly #nowMs: () => number;
  #openedMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Called when a stream with a running watch is ended for a new login. */
  open(): void {
    this.#openedMs = this.#nowMs();
  }

  /** Whether a watch that is refused for this reason should be told to try again. */
  allowsRetry(startRevision: number, cancelReason: string): boolean {
    return startRevision > 0 && endedLogins.includes(cancelReason) && this.#nowMs() - this.#openedMs < windowMs;
  }
}
