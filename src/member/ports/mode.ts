/**
 * What a member can do now. Work enters a member in three ways, and each has one place that decides by this value:
 *
 *     work              decided in                                   while restoring                 once halted
 *     a request         `ServedMethod`, or the route of HTTP         it waits, or HTTP refuses it    it is refused
 *     a peer's message  `Server.received`, through `ErrorBoundary.run`    raft gets it, and applies none  it is dropped
 *     a scheduled task  `Scheduler`                                  held, with a few exceptions     it never runs
 *
 * Lease renewals and logins do not wait. Code behind these places tests the mode only if it can have changed since the work began, and says so.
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
