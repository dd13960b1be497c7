/**
 * Checks that a member does not propose a write after it has seen its call end. The client may have repeated the write
 * and moved on, so a late one would overwrite newer data.
 *
 * A write counts as proposed when a leader appends it to its log, or a follower forwards it.
 */
import type { Entry } from '../../wire/raftpb/types.js';
import type { SimCall } from '../clients/calls.js';
import type { SimHost } from '../machine/host.js';
import { assert, requestNumberOf } from './checker.js';
import { decodeRequest } from './model.js';

export class CanceledWrites {
  /** The writes that have an open call and are not proposed yet, by request number. */
  readonly #open = new Map<number, { readonly host: SimHost; readonly call: SimCall }>();
  readonly #canceled = new Set<number>();

  onCallOpened(number: number, host: SimHost, call: SimCall): void {
    if (call.hasEndedAtMember !== undefined) this.#open.set(number, { host, call });
  }

  /** Must be called after each step of a process. */
  check(host: SimHost): void {
    for (const [number, open] of this.#open) {
      if (open.host.id !== host.id || (open.host === host && !open.call.hasEndedAtMember)) continue;
      this.#open.delete(number);
      this.#canceled.add(number);
    }
  }

  onProposed(entry: Entry): void {
    const request = decodeRequest(entry);
    const number = request && requestNumberOf(request);
    if (number === undefined) return;
    assert(!this.#canceled.has(number), () => `request ${number} is proposed after its call has ended`);
    this.#open.delete(number);
  }
}
