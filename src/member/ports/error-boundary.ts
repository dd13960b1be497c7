/**
 * Catches storage errors. Every event that can make a server read its values enters through `run`. Storage throws, the
 * stack unwinds to here, and the lifecycle is notified once.
 *
 * Invariant: a halted server runs no more code, because its memory may hold a partly applied entry.
 */

import type { Damage } from './damage.js';
import type { Mode } from './mode.js';

/** The events of the lifecycle that come from a member's ordinary work. */
export type MemberEvent =
  | { readonly kind: 'published' }
  | { readonly kind: 'damaged'; readonly damage: Damage }
  | { readonly kind: 'diskFull'; readonly path: string }
  | {
      readonly kind: 'end';
      readonly reason: { readonly kind: 'removed' } | { readonly kind: 'failed'; readonly cause: unknown };
    };

export interface LifecycleReporter {
  /** Returns the damage that an exception reports, or undefined for any other error. */
  damageOf(cause: unknown): Damage | undefined;
  report(event: MemberEvent): void;
}

export class ErrorBoundary {
  /** Called in order when the server halts. The member abandons its work, and requests in flight are rejected. */
  readonly listeners = new Set<() => void>();
  readonly #mode: Mode;
  readonly #link: LifecycleReporter | undefined;

  /** Without `link`, every exception propagates. */
  constructor(mode: Mode, link: LifecycleReporter | undefined) {
    this.#mode = mode;
    this.#link = link;
  }

  /** Runs `action`. Returns undefined if the server has halted, either before or during the call. */
  run<Result>(action: () => Result): Result | undefined {
    try {
      if (this.#mode.current !== 'halted') return action();
    } catch (cause) {
      this.handleError(cause);
    }
    return undefined;
  }

  /** Handles an error for callers that await or cannot afford a closure. Rethrows `cause` unless it reports damage. */
  handleError(cause: unknown): void {
    const damage = this.#link?.damageOf(cause);
    if (damage === undefined) throw cause;
    this.report({ kind: 'damaged', damage });
    // Halt explicitly, because a stopping member ignores the event but must not commit either.
    this.halt();
  }

  report(event: MemberEvent): void {
    if (this.#mode.current !== 'halted') this.#link?.report(event);
  }

  halt(): void {
    if (this.#mode.current === 'halted') return;
    this.#mode.enter('halted');
    for (const listener of this.listeners) listener();
  }
}
