/**
 * What a member can do now. gRPC requests, peers' messages and tasks each check this value in one place. HTTP routes
 * check it for themselves.
 *
 *     work              checked in                                   while restoring                 once halted
 *     a request         `ServedMethod`, or its HTTP route            it waits, or HTTP rejects it    it is rejected
 *     a peer's message  `Server.received`, via `ErrorBoundary.run`   stepped; no entry is applied    it is dropped
 *     a scheduled task  `Scheduler`                                  held, with a few exceptions     it never runs
 *
 * Lease renewals and logins do not wait. Work that has passed its check looks at the mode again only where it can have
 * changed since, such as after a wait.
 */
export class Mode {
  /**
   * `restoring`: the member is installing a leader's snapshot, which replaces its store. This has nothing to do with
   * `snapshot restore`. `halted` is final, because memory may hold half an entry.
   */
  #current: 'running' | 'restoring' | 'halted' = 'running';

  get current(): 'running' | 'restoring' | 'halted' {
    return this.#current;
  }

  enter(next: Mode['current']): void {
    if (this.#current !== 'halted') this.#current = next;
  }
}
