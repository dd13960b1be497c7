/**
 * The state machine for the snapshots that a member receives. `net/peers/snapshot-inbox.ts` executes its effects.
 *
 * A transfer is either one POST of a database, or all of one sender's requests for value files:
 *
 *     open -> database -> checking -> stored          open <-> files
 *                `-> open (ignored)
 *
 * 1. Transfers run concurrently. A database is ignored once a higher term is known, because raft would ignore it.
 * 2. A transfer ends when it has made no progress for the read timeout, whatever the others do.
 * 3. If a transfer runs out of space, the databases that raft does not need are removed, and the sender retries.
 * 4. The member waits for space, and so may exit, only if a snapshot that it needs did not fit by itself.
 * 5. If the member's own writes wait for space, all transfers are aborted.
 *
 * So a member with space for one snapshot catches up once the failures end, and no discarded transfer keeps its space.
 */
import type { MemberId } from '../../base/ids.js';
import { StallDetector } from './transfer-progress.js';

export type TransferId = number;

export interface RaftPosition {
  readonly term: number;
  readonly lastIndex: number;
  /** Raft commits a snapshot's index as it accepts the snapshot. */
  readonly committed: number;
  /** The last index that is durable in the value store. */
  readonly durableIndex: number;
  /** The index of the snapshot that `HistoryGuard` is holding, if any. */
  readonly heldIndex: number | undefined;
  /** While raft has a snapshot that is not installed yet: about how many bytes of entries did not fit into memory. */
  readonly missedBytes?: number | undefined;
}

export interface StoredDatabase {
  readonly index: number;
  /** Raft has accepted this snapshot, perhaps before a crash, so a restart may need the database. */
  readonly hasSnapFile: boolean;
}

export interface PostedDatabase {
  /** 0 for a repair's snapshot, which is never ignored, because a repair can ask several peers. */
  readonly term: number;
  readonly index: number;
  /** True if the database has only records, and the revisions were sent as value files. */
  readonly usesFiles: boolean;
}

export type TransferEvent =
  | { readonly kind: 'opened'; readonly id: TransferId; readonly from: MemberId }
  | { readonly kind: 'databaseStarted'; readonly id: TransferId; readonly database: PostedDatabase }
  | { readonly kind: 'progressed' | 'filesAccepted' | 'received' | 'stored' | 'ended'; readonly id: TransferId }
  | { readonly kind: 'outOfSpace'; readonly id: TransferId; readonly stored: readonly StoredDatabase[] }
  | { readonly kind: 'writesBlocked'; readonly stored: readonly StoredDatabase[] }
  | { readonly kind: 'tick'; readonly timeoutMs: number }
  | { readonly kind: 'stopped' };

export type AbortReason = 'stalled' | 'noSpace' | 'stopped';

export type TransferEffect =
  /** Removes the partial database, and reads the rest without storing it. */
  | { readonly do: 'ignore'; readonly id: TransferId }
  | { readonly do: 'abort'; readonly id: TransferId; readonly reason: AbortReason }
  /**
   * Tells the leader how far the log reaches. After a repair or a lost acknowledgment, the leader would otherwise keep
   * sending snapshots where entries would do.
   */
  | { readonly do: 'reportPosition'; readonly to: MemberId; readonly term: number }
  | { readonly do: 'removeDatabase'; readonly index: number }
  | { readonly do: 'removeFiles' | 'waitForSpace' | 'stopWaiting' };

interface Transfer {
  readonly id: TransferId;
  readonly from: MemberId;
  readonly stall: StallDetector;
  /** In the `open` phase, a transfer uses no disk space. */
  phase: 'open' | 'files' | 'database' | 'checking';
  database: PostedDatabase | undefined;
  /** Whether another transfer has ever used disk space at the same time as this one. */
  hasSharedDisk: boolean;
}

export class IncomingSnapshots {
  readonly #transfers = new Map<TransferId, Transfer>();
  /** The last log index when value files last arrived. Undefined at first: a previous run may have left some. */
  #filesLastIndex: number | undefined;
  /** The index of the snapshot for which the member waits for space. */
  #awaitedIndex = Number.POSITIVE_INFINITY;
  /** True if the value files fit but the records did not. More files then do not prove that space is free. */
  #recordsDidNotFit = false;

  /** `raft` is undefined while the member is halted. No complete database is removed then: it may be the last copy. */
  step(event: TransferEvent, raft: RaftPosition | undefined): TransferEffect[] {
    switch (event.kind) {
      case 'opened': {
        const { id, from } = event;
        const stall = new StallDetector();
        this.#transfers.set(id, { id, from, stall, phase: 'open', database: undefined, hasSharedDisk: false });
        return [];
      }
      case 'tick':
        return [
          ...this.#abort('stalled', ({ stall }) => stall.tick(event.timeoutMs)),
          ...this.#ignoreBelow(raft?.term ?? 0),
          ...(raft === undefined ? [] : this.#expireFiles(raft)),
          ...((raft?.committed ?? 0) >= this.#awaitedIndex ? this.#stopWaiting() : []),
        ];
      case 'writesBlocked':
        return [
          ...this.#abort('noSpace', takesSpace),
          ...this.#removeFiles(),
          ...this.#removeUnused(event.stored, raft),
        ];
      case 'stopped':
        return this.#abort('stopped', () => true);
      case 'progressed':
        this.#transfers.get(event.id)?.stall.progressed();
        return [];
      case 'filesAccepted':
        return this.#withTransfer(event.id, (transfer) => this.#filesAccepted(transfer, raft));
      case 'databaseStarted':
        return this.#withTransfer(event.id, (transfer) => this.#databaseStarted(transfer, event.database));
      case 'received':
        return this.#withTransfer(event.id, (transfer) => {
          if (transfer.phase === 'database') transfer.phase = 'checking';
          return [];
        });
      case 'outOfSpace':
        return this.#withTransfer(event.id, (transfer) => this.#outOfSpace(transfer, event.stored, raft));
      case 'stored':
        return this.#stopWaiting();
      case 'ended':
        this.#transfers.delete(event.id);
        return [];
    }
  }

  /** Calls `decide` if the transfer still exists. Disk events may arrive after it was aborted. */
  #withTransfer(id: TransferId, decide: (transfer: Transfer) => TransferEffect[]): TransferEffect[] {
    const transfer = this.#transfers.get(id);
    return transfer === undefined ? [] : decide(transfer);
  }

  get #all(): Transfer[] {
    return [...this.#transfers.values()];
  }

  /** There is one folder for value files, and it belongs to the sender that started last. */
  #filesAccepted(transfer: Transfer, raft: RaftPosition | undefined): TransferEffect[] {
    if (transfer.phase === 'files') return [];
    for (const other of this.#all) if (other.phase === 'files') other.phase = 'open';
    transfer.phase = 'files';
    this.#filesLastIndex = raft?.lastIndex;
    this.#noteSharing();
    return this.#recordsDidNotFit ? [] : this.#stopWaiting();
  }

  #databaseStarted(transfer: Transfer, database: PostedDatabase): TransferEffect[] {
    for (const other of this.#all) if (other.phase === 'files' && other.from === transfer.from) other.phase = 'open';
    transfer.phase = 'database';
    transfer.database = database;
    this.#noteSharing();
    const ignored = this.#ignoreBelow(Math.max(...this.#all.map((each) => each.database?.term ?? 0)));
    // A full database has no use for the files of an interrupted transfer, and may need their space.
    return [...ignored, ...this.#removeFiles()];
  }

  #noteSharing(): void {
    const sharing = this.#all.filter(takesSpace);
    if (sharing.length > 1) for (const transfer of sharing) transfer.hasSharedDisk = true;
  }

  #outOfSpace(transfer: Transfer, stored: readonly StoredDatabase[], raft: RaftPosition | undefined): TransferEffect[] {
    const { database, hasSharedDisk } = transfer;
    transfer.phase = 'open';
    const removals = this.#removeUnused(stored, raft);
    // If value files did not fit, do not wait for space. The sender retries in etcd's format, which may be smaller.
    if (raft === undefined || database === undefined) return removals;
    const isFromCurrentLeader = database.term !== 0 && database.term >= raft.term;
    if (!isFromCurrentLeader) return removals;
    const wasAlone = !hasSharedDisk && removals.length === 0 && !stored.some(({ index }) => isInUse(index, raft));
    const waiting = wasAlone && database.index > raft.committed ? this.#waitForSpace(database) : [];
    return [...removals, ...waiting, { do: 'reportPosition', to: transfer.from, term: database.term }];
  }

  /** Waits for space, except when value files first fail to fit, because the sender then retries in etcd's format. */
  #waitForSpace({ index, usesFiles }: PostedDatabase): TransferEffect[] {
    const isFinal = !usesFiles || this.#recordsDidNotFit;
    this.#recordsDidNotFit ||= usesFiles;
    this.#awaitedIndex = index;
    return isFinal ? [{ do: 'waitForSpace' }] : [];
  }

  #stopWaiting(): TransferEffect[] {
    this.#recordsDidNotFit = false;
    this.#awaitedIndex = Number.POSITIVE_INFINITY;
    return [{ do: 'stopWaiting' }];
  }

  #ignoreBelow(newestTerm: number): TransferEffect[] {
    return this.#all.flatMap((transfer) => {
      const term = transfer.database?.term ?? 0;
      const isFromOldLeader = term !== 0 && term < newestTerm;
      if (transfer.phase !== 'database' || !isFromOldLeader) return [];
      transfer.phase = 'open';
      return { do: 'ignore', id: transfer.id };
    });
  }

  /** Aborts the matching transfers, except fully received databases, which no longer depend on their sender. */
  #abort(reason: AbortReason, matches: (transfer: Transfer) => boolean): TransferEffect[] {
    const aborted = this.#all.filter((transfer) => transfer.phase !== 'checking' && matches(transfer));
    for (const { id } of aborted) this.#transfers.delete(id);
    return aborted.map(({ id }) => ({ do: 'abort', id, reason }));
  }

  #removeUnused(stored: readonly StoredDatabase[], raft: RaftPosition | undefined): TransferEffect[] {
    if (raft === undefined) return [];
    const isBeingChecked = (index: number) =>
      this.#all.some(({ phase, database }) => phase === 'checking' && database?.index === index);
    return stored
      .filter(({ index, hasSnapFile }) => index <= raft.durableIndex || !hasSnapFile)
      .filter(({ index }) => !isInUse(index, raft) && !isBeingChecked(index))
      .map(({ index }) => ({ do: 'removeDatabase', index }));
  }

  /** The files of an interrupted transfer are kept for the next attempt, until the log has grown without them. */
  #expireFiles({ lastIndex }: RaftPosition): TransferEffect[] {
    this.#filesLastIndex ??= lastIndex;
    // An open transfer may be about to claim them.
    return lastIndex > this.#filesLastIndex && this.#transfers.size === 0 ? this.#removeFiles() : [];
  }

  #removeFiles(): TransferEffect[] {
    if (this.#all.some(needsFiles)) return [];
    this.#filesLastIndex = Number.POSITIVE_INFINITY;
    return [{ do: 'removeFiles' }];
  }
}

const takesSpace = ({ phase }: Transfer): boolean => phase !== 'open';

const needsFiles = (transfer: Transfer): boolean =>
  transfer.phase === 'files' || (takesSpace(transfer) && transfer.database?.usesFiles === true);

/** Whether raft is about to get the snapshot at `index`, or may be installing it. */
const isInUse = (index: number, { heldIndex, durableIndex, committed }: RaftPosition): boolean =>
  index === heldIndex || (index > durableIndex && index <= committed);

const missedBytesMin = 256 << 20;

/**
 * Whether to delay the response to an etcd leader's snapshot POST.
 *
 * etcd keeps its log for only 30 s after that response. If the installation takes longer, and the entries since then do
 * not fit in this member's memory, the leader compacts them, and has to send another snapshot. Delaying the response
 * makes it keep them. They use the leader's memory, so the delay ends once they exceed the size of a new snapshot. A
 * Quorate leader needs no delay, because it keeps them on disk.
 */
export function shouldDelayEtcdResponse(databaseBytes: number, raft: RaftPosition | undefined): boolean {
  const missedBytes = raft?.heldIndex === undefined ? raft?.missedBytes : 0;
  return missedBytes !== undefined && missedBytes <= Math.max(databaseBytes, missedBytesMin);
}
