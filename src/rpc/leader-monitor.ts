/**
 * Ends streams whose clients require a leader (`hasleader: true`) when the member has none. New calls are rejected at
 * once. An open stream ends only after three checks in a row without a leader, one election timeout apart, because
 * reopening a stream costs much more.
 *
 * Source: etcd's `monitorLeader`.
 */
import { noMember } from '../base/ids.js';
import type { MemberApi } from '../member/ports/member-api.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { reject, rejectIfNoLeader } from './responder.js';

const missedChecksMax = 3;
/** Finished streams are swept from the map after this many new registrations. */
const sweepEvery = 1024;

export class LeaderMonitor {
  readonly #member: Pick<MemberApi, 'leader' | 'expectsLeader'>;
  #streams = new Map<Call, Method>();
  #sweepAt = sweepEvery;
  #missedChecks = 0;

  constructor(member: Pick<MemberApi, 'leader' | 'expectsLeader'>) {
    this.#member = member;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  rejectIfNoLeader(call: Call): boolean {
    return rejectIfNoLeader(call, this.#member);
  }

  /** Registers a new stream; returns false if it was rejected. */
  admit(call: Call, method: Method): boolean {
    if (call.metadata('hasleader') !== 'true') return true;
    if (this.rejectIfNoLeader(call)) return false;
    this.#streams.set(call, method);
    if (this.#streams.size >= this.#sweepAt) this.#sweep();
    return true;
  }

  /** Unregisters a stream that the client has canceled. */
  remove(call: Call): void {
    this.#streams.delete(call);
  }

  /** Called once per election timeout. */
  check(): void {
    this.#missedChecks = this.#member.leader === noMember ? this.#missedChecks + 1 : 0;
    if (this.#missedChecks < missedChecksMax) return;
    const streams = this.#streams;
    this.#streams = new Map();
    for (const [call, method] of streams) {
      if (call.ended) continue;
      reject(call, 'noLeader');
      // The method that serves the stream cleans up as if the client had canceled it.
      method.canceled?.(call);
    }
  }

  #sweep(): void {
    for (const call of this.#streams.keys()) if (call.ended) this.#streams.delete(call);
    this.#sweepAt = this.#streams.size + sweepEvery;
  }
}
