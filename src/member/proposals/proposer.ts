/**
 * Admits this member's writes, and batches them for raft until the end of the turn. Their waiters stay in `Proposals`
 * until the entries are applied.
 */

import { startSpanFor } from '../../apply/request-span.js';
import type { Bytes } from '../../base/bytes.js';
import type { ErrorName } from '../../wire/errors.js';
import { type ProposalWaiter, type RequestField, rejectIfStale } from '../ports/member-api.js';
import { type AdmissionDecisions, admitProposal } from './admission.js';
import type { OutdatedCheck, ProposalBatch } from './proposal-batch.js';
import type { Proposals } from './proposals.js';
import type { RequestIds } from './request-ids.js';
import { TracedProposal } from './traced-proposal.js';
import type { WritesInFlight } from './writes-in-flight.js';

/** The id that `propose` returns for a rejected request. */
const noRequest = -1;

export interface ProposerDeps {
  readonly member: { readonly committed: number; readonly applied: number; nowMs(): number };
  readonly writes: WritesInFlight;
  readonly decisions: AdmissionDecisions;
  readonly batch: ProposalBatch;
  readonly proposals: Proposals;
  readonly ids: RequestIds;
}

export class Proposer {
  readonly #deps: ProposerDeps;
  #stopped = false;

  constructor(deps: ProposerDeps) {
    this.#deps = deps;
  }

  /** Adds a request to this turn's batch. Returns its id, or `noRequest` if it was rejected. */
  propose(field: RequestField, bytes: Bytes, start: number, end: number, waiter: ProposalWaiter): number {
    const { caller, span } = waiter.context;
    if (span !== undefined && !(waiter instanceof TracedProposal)) {
      const traced = new TracedProposal(waiter, span, startSpanFor(span, field, bytes, start, end));
      const id = this.propose(field, bytes, start, end, traced);
      if (id !== noRequest) traced.onSent();
      return id;
    }
    const { member, writes, decisions, batch, proposals, ids } = this.#deps;
    if (this.#stopped) return fail(waiter, 'stopped');
    const nowMs = member.nowMs();
    if (rejectIfStale(waiter, nowMs)) return noRequest;
    const client = caller.usage;
    const inFlight = admitProposal(writes, field, member.committed - member.applied, client);
    if (typeof inFlight === 'string') return fail(waiter, decisions.reject(inFlight, client));
    const id = ids.next();
    batch.caller = caller;
    const entry = batch.add(id, field, bytes, start, end);
    if (entry === undefined) return fail(waiter, decisions.reject('tooLarge', client));
    if (writes.isStoreBehind && inFlight === writes.ordinary) decisions.record('storeLag', client);
    proposals.register(id, waiter, nowMs, inFlight, end - start).entry = entry;
    waiter.context.proposed?.(entry);
    return id;
  }

  /** Like `propose`, but marks the request so that `dropLeaderOnly` fails it if raft has not taken it yet. */
  proposeAsLeader(field: RequestField, bytes: Bytes, waiter: ProposalWaiter): void {
    const id = this.propose(field, bytes, 0, bytes.length, waiter);
    if (id !== noRequest) this.#deps.batch.markLeaderOnly(id);
  }

  dropLeaderOnly(): void {
    const { batch, proposals } = this.#deps;
    if (!batch.hasLeaderOnly) return;
    for (const id of batch.takeLeaderOnly()) proposals.failed(id, 'notLeader');
    this.#dropAbandoned();
  }

  /** Drops the leader's expiries that must no longer enter the log. Their waiters may queue others. */
  dropOutdated(findOutdated: OutdatedCheck): void {
    const { batch, proposals } = this.#deps;
    while (batch.hasLeaderOnly) {
      const ids = batch.takeOutdated(findOutdated);
      if (ids.length === 0) return;
      for (const id of ids) proposals.failed(id, 'leaseNotFound');
      this.#dropAbandoned();
    }
  }

  /**
   * Fails timed-out writes. Go's client retries a write after `contextDeadlineExceeded`, so only writes that raft never
   * took get that error. Any other may still be applied, and a retry would apply it twice.
   */
  expire(nowMs: number, hasLeader: boolean, causeOf: (startedMs: number) => ErrorName): void {
    const { batch, proposals } = this.#deps;
    const errorOf = (startedMs: number, id: number) =>
      !hasLeader && id > batch.highestTakenId ? 'contextDeadlineExceeded' : causeOf(startedMs);
    if (proposals.expire(nowMs, errorOf) > 0) this.#dropAbandoned();
  }

  #dropAbandoned(): void {
    const { batch, proposals, member } = this.#deps;
    const nowMs = member.nowMs();
    batch.drop((id) => proposals.dropIfAbandoned(id, nowMs));
  }

  stop(): void {
    this.#stopped = true;
    this.#deps.proposals.failAll('stopped');
  }
}

function fail(waiter: ProposalWaiter, error: ErrorName): number {
  waiter.failed(error);
  return noRequest;
}
