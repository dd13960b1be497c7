/**
 * What a member can do now. Work enters a member in three ways, and each way checks this value in one place:
 *
 *     work              checked in                                   while restoring                 once halted
 *     a request         `ServedMethod`, or the route of HTTP         it waits, or HTTP rejects it    it is rejected
 *     a peer's message  `Server.received`, via `ErrorBoundary.run`   raft gets it, and applies none  it is dropped
 *     a scheduled task  `Scheduler`                                  held, with a few exceptions     it never runs
 *
 * Lease renewals and logins do not wait. Later code rechecks the mode only where it can have changed since the work
 * started, and says so.
 */
export class Mode {
  /** `restoring`: a leader's snapshot is replacing the store. `halted` is final, because memory may hold half an entry. */
  #current: 'running' | 'restoring' | 'halted' = 'running';

  get current(): 'running' | 'restoring' | 'halted' {
    return this.#current;
  }

  enter(next: Mode['current']): void {
    if (this.#current !== 'halted') this.#current = next;
  }
}
