/**
 * Checks the internal invariants of one member. The other checkers see only what clients and peers see, where a broken
 * counter or a stale copy may show much later, or only under a load that no simulation reaches.
 *
 *     log         snapshot <= durable <= applied <= committed <= last entry; none of them goes back
 *     raft        its term and its leader are raft's; a read replica has no leader that has been silent for long
 *     store       a reader of compacted revisions has a view that still holds them
 *     leases      only a leader has deadlines, and it has one for every lease
 *     requests    the bytes in flight, in all and by client, are those of the proposals that wait; none outlives its timeout
 *     at rest     no request, byte or view is left
 *
 * A halted or stopped member is exempt, because it runs no more code.
 */
import { noLease, noMember } from '../../base/ids.js';
import type { Usage } from '../../base/metrics/usage.js';
import { callOverheadBytes, type InFlight } from '../../member/proposals/writes-in-flight.js';
import type { Server } from '../../server/server.js';
import { assert } from './checker.js';

const invariant = (holds: boolean, what: string, ...found: unknown[]): void =>
  assert(holds, () => `invariant: ${what}; found ${found.join(', ')}`);

/** Counting the requests is slow, and a wrong count stays wrong, so it is done once in this many turns. */
const turnsPerRequestCheck = 8;

const isAscending = (numbers: readonly number[]): boolean => numbers.every((each, i) => each >= (numbers[i - 1] ?? 0));

export class MemberInvariants {
  readonly #server: Server;
  #positions: readonly number[] = [];
  #turns = 0;
  #tickMs = Number.NEGATIVE_INFINITY;

  constructor(server: Server) {
    this.#server = server;
  }

  onTick(): void {
    this.#tickMs = this.#server.assembled.member.nowMs();
  }

  afterTurn(): void {
    const { mode, loop } = this.#server.assembled;
    if (mode.current === 'halted' || loop.isStopped) return;
    this.#checkLog();
    this.#checkLeader();
    if (this.#turns++ % turnsPerRequestCheck === 0) this.#checkRequests();
    if (mode.current === 'restoring') return;
    this.#checkStore();
    this.#checkLeases();
  }

  #checkLog(): void {
    const { member, committer, storage, mode, node } = this.#server.assembled;
    const { durable, snapshotIndex } = committer;
    const positions = [snapshotIndex, durable, member.applied, member.committed];
    const all = [...positions, node.raft.log.lastIndex()];
    invariant(isAscending(all), 'snapshot <= durable <= applied <= committed <= last entry', ...all);
    const hasAdvanced = positions.every((position, i) => position >= (this.#positions[i] ?? 0));
    invariant(hasAdvanced, 'no position in the log goes back', ...this.#positions, ...positions);
    this.#positions = positions;
    const [dropped, stored] = [storage.firstIndex() - 1, storage.lastIndex()];
    invariant(member.applied <= stored, 'applied entries are stored', member.applied, stored);
    // The database of a snapshot that is being installed is durable too.
    const covered = mode.current === 'restoring' ? storage.snapshot().metadata.index : durable;
    invariant(dropped <= covered, 'entries stay in memory until their effects are durable', dropped, covered);
  }

  #checkLeader(): void {
    const { member, node } = this.#server.assembled;
    const { term, leader } = member;
    invariant(term === node.raft.term, "the term is raft's", term, node.raft.term);
    invariant(leader === node.raft.lead, "the leader is raft's", leader, node.raft.lead);
    const { events, options } = this.#server.assembled;
    const isOverdue = leader !== noMember && node.silentTicks >= (2 * options.electionMs) / options.heartbeatMs;
    invariant(!(isOverdue && events.isReadReplica), 'a read replica drops a silent leader', node.silentTicks);
  }

  #checkStore(): void {
    const { revision, compactedRevision, compactor, pins } = this.#server.assembled.store;
    invariant(compactedRevision <= revision, 'only past revisions are compacted', compactedRevision, revision);
    if (!compactor.idle) return;
    for (const reader of pins.readers) {
      const { pinnedRevision } = reader;
      const isReadable = pinnedRevision >= compactedRevision || pins.viewOf(reader) !== undefined;
      invariant(isReadable, 'a reader of compacted revisions has a view', pinnedRevision, compactedRevision);
    }
  }

  #checkLeases(): void {
    const { member, leases, deadlines } = this.#server.assembled;
    invariant(member.isLeader || !deadlines.isLeader, 'only a leader keeps deadlines', member.leader);
    for (let slot = 0; deadlines.isLeader && slot < leases.slotsEnd; slot++) {
      const id = leases.idOf(slot);
      invariant(id === noLease || Number.isFinite(deadlines.remainingMs(slot)), 'every lease has a deadline', id);
    }
  }

  #checkRequests(): void {
    const { member } = this.#server.assembled;
    const { writes, proposals } = member.waiting;
    const expected = new Map<InFlight | Usage | undefined, number>();
    const add = (to: InFlight | Usage | undefined, bytes: number) => expected.set(to, (expected.get(to) ?? 0) + bytes);
    for (const { inFlight, bytes, usage, startedMs } of proposals.all()) {
      add(inFlight, bytes + callOverheadBytes);
      if (inFlight?.usageField !== undefined) add(usage, bytes + callOverheadBytes);
      const ageMs = this.#tickMs - startedMs;
      invariant(ageMs < member.requestTimeoutMs, 'no proposal outlives its timeout', ageMs);
    }
    for (const pool of [writes.ordinary, writes.leases, writes.urgent]) {
      const bytes = expected.get(pool) ?? 0;
      invariant(pool.bytes === bytes, 'the bytes in flight are those of the waiting proposals', pool.bytes, bytes);
    }
    for (const client of this.#server.services.meter.clients.busiest()) {
      const [counted, bytes] = [client.writeBytes + client.leaseBytes, expected.get(client) ?? 0];
      invariant(counted === bytes, "a client's bytes in flight are those of its proposals", counted, bytes);
    }
  }

  /** Names what is still in flight, or returns undefined if nothing is. */
  get leftover(): string | undefined {
    const { member, store } = this.#server.assembled;
    const { queue } = this.#server.services;
    const counts = {
      proposals: member.pendingProposals,
      reads: member.waiting.reads,
      'bytes of waiting requests': queue.bytes,
      'pinned readers': store.pins.size,
    };
    return Object.entries(counts).find(([, count]) => count !== 0)?.[0];
  }
}
