/**
 * Sends snapshots to followers that are too far behind. Each contains this member's state at its current applied index,
 * with the matching database. That is newer than the snapshot that raft asked for. Source: etcd's merged snapshots.
 *
 * While a snapshot is in flight, and for a while after it has arrived, the entries after it are kept. Otherwise the
 * follower would find them compacted and need another snapshot, over and over.
 */

import { idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { Message } from '../../wire/raftpb/types.js';
import type { Applier } from '../applying/applier.js';
import type { BetweenEntries } from '../applying/between-entries.js';
import type { DatabaseDump } from '../ports/database-dump.js';
import type { World } from '../ports/world.js';

/**
 * The pause after a failure, so that a follower with a full disk is not flooded. There is no backoff, because all
 * writes may be waiting for that follower.
 */
const retryDelayMs = 1000;
/** Installing is assumed to take this many times as long as the transfer, because it both reads and writes. */
const installFactor = 4;

export interface OutgoingSnapshotsDeps {
  readonly world: Pick<World, 'sendSnapshot' | 'cancelSnapshot' | 'nowMs'>;
  readonly applier: Pick<Applier, 'applied' | 'appliedTerm' | 'confState' | 'image'>;
  readonly log: Logger;
  readonly betweenEntries: Pick<BetweenEntries, 'run'>;
  /** Begins a dump of the current state. Undefined if that is not possible now. */
  readonly beginDump: () => DatabaseDump | undefined;
  /** Tells raft the index of the snapshot that is sent in place of its own. */
  readonly onReplaced: (to: MemberId, index: number) => void;
  /** Tells raft whether the snapshot arrived: in a later turn, or at once if it was not even started. */
  readonly report: RawNode['reportSnapshot'];
}

export class OutgoingSnapshots {
  readonly #deps: OutgoingSnapshotsDeps;
  /** For each follower, the index after which it will need entries. */
  readonly #inFlight = new Map<MemberId, number>();
  /** The receivers of the snapshots that raft has asked for. A repair's snapshot has no term, and needs no leader. */
  readonly #raftRecipients = new Set<MemberId>();
  readonly #delivered: { readonly to: MemberId; readonly index: number; readonly untilMs: number }[] = [];
  readonly #installedByMs = new Map<MemberId, number>();
  readonly #retryAtMs = new Map<MemberId, number>();

  constructor(deps: OutgoingSnapshotsDeps) {
    this.#deps = deps;
  }

  /** The index after which the selected followers need entries once they have their snapshots, or `Infinity`. */
  neededAfter(includes: (id: MemberId) => boolean): number {
    const nowMs = this.#deps.world.nowMs();
    while ((this.#delivered[0]?.untilMs ?? nowMs) < nowMs) this.#delivered.shift();
    const sent = [...this.#inFlight, ...this.#delivered.map(({ to, index }) => [to, index] as const)];
    return Math.min(...sent.flatMap(([to, index]) => (includes(to) ? index : [])));
  }

  isSending(to: MemberId): boolean {
    return this.#inFlight.has(to);
  }

  /** Estimates whether a follower is still installing a snapshot. It then acknowledges entries, but cannot lead. */
  mayBeInstalling(id: MemberId): boolean {
    return this.#deps.world.nowMs() < (this.#installedByMs.get(id) ?? 0);
  }

  /** Cancels raft's snapshots when this member stops leading, because the followers would discard them. */
  cancel(): void {
    for (const to of this.#raftRecipients) this.#deps.world.cancelSnapshot?.(to);
    this.#raftRecipients.clear();
  }

  /** Sends a current snapshot instead of the one in raft's `message`. */
  send(message: Message): void {
    const { world, applier, betweenEntries, report } = this.#deps;
    const { to } = message;
    const isPaused = message.term !== 0 && world.nowMs() < (this.#retryAtMs.get(to) ?? 0);
    if (isPaused || this.#inFlight.has(to)) return report(to, 'failed');
    this.#inFlight.set(to, applier.applied);
    if (message.term !== 0) this.#raftRecipients.add(to);
    betweenEntries.run(() => this.#start(message));
  }

  #start(message: Message): void {
    const { world, applier, log, beginDump, report } = this.#deps;
    const { to } = message;
    const dump = message.term === 0 || this.#raftRecipients.has(to) ? beginDump() : undefined;
    if (dump === undefined) {
      this.#inFlight.delete(to);
      this.#raftRecipients.delete(to);
      return report(to, 'failed');
    }
    const metadata = { index: applier.applied, term: applier.appliedTerm, confState: applier.confState };
    const { index } = metadata;
    // Raft would otherwise continue after its own, older snapshot. If the entries in between could not be read, it
    // would send a second snapshot while the follower installs the first.
    if (message.term !== 0) this.#deps.onReplaced(to, index);
    const startedMs = world.nowMs();
    const fields = { from: idToHex(message.from), to: idToHex(to), 'snapshot-index': index };
    log.info('sending merged snapshot', fields);
    world.sendSnapshot(to, { ...message, snapshot: { data: applier.image(), metadata } }, dump, (arrived) => {
      const nowMs = world.nowMs();
      const neededAfter = this.#inFlight.get(to) ?? index;
      this.#inFlight.delete(to);
      this.#raftRecipients.delete(to);
      if (arrived) this.#delivered.push({ to, index: neededAfter, untilMs: nowMs + workSizes.retainAfterSnapshotMs });
      else this.#retryAtMs.set(to, nowMs + retryDelayMs);
      const installMs = Math.max(workSizes.retainAfterSnapshotMs, installFactor * (nowMs - startedMs));
      if (arrived) this.#installedByMs.set(to, nowMs + installMs);
      const took = printDuration(nowMs - startedMs);
      if (arrived) log.info('sent merged snapshot', { ...fields, ...sizeOf(dump), took });
      else log.warn('failed to send merged snapshot', { ...fields, took });
      report(to, arrived ? 'finished' : 'failed');
    });
  }
}

/** Returns the log fields for a dump's size. The dump must be planned, which a delivered one always is. */
const sizeOf = ({ sizeBytes }: DatabaseDump) => ({ bytes: sizeBytes, size: printBytes(sizeBytes) });
