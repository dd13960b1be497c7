/**
 * Requests read indexes from raft at the end of a turn, and retries if no response arrives. `reads.ts` tracks which
 * reads wait for which round.
 */
import { type Bytes, readUint32, writeUint32 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import type { ServerCounters } from '../../base/metrics/counters.js';
import { printDuration } from '../../base/text/go-text.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { ReadState } from '../../raft/read-only.js';
import type { ErrorName } from '../../wire/errors.js';
import type { ReadWaiter } from '../ports/member-api.js';
import type { RequestIds } from '../proposals/request-ids.js';
import { confirmRead, Reads, retryMs } from './reads.js';

export interface ReadIndexerDeps {
  readonly node: RawNode;
  readonly ids: RequestIds;
  readonly log: Logger;
  readonly counters: ServerCounters;
  readonly nowMs: () => number;
  readonly timeoutMs: number;
}

export class ReadIndexer {
  readonly #deps: ReadIndexerDeps;
  readonly #reads = new Reads();
  #lastRequestId = 0;

  constructor(deps: ReadIndexerDeps) {
    this.#deps = deps;
  }

  /** Queues a read for the next round, or confirms it at once if the local state is known to be current. */
  add(waiter: ReadWaiter, isCurrent: boolean): void {
    if (isCurrent) confirmRead(waiter, this.#deps.nowMs());
    else this.#reads.add(waiter, this.#deps.nowMs());
  }

  get count(): number {
    return this.#reads.count;
  }

  /** Whether a round should start: reads are queued, and no round is in flight. */
  get isDue(): boolean {
    return this.#reads.hasQueued && !this.#reads.hasPendingRound;
  }

  /** Called at the end of a turn in which a leader is known. */
  startRound(): void {
    if (!this.#reads.hasQueued) return;
    const nowMs = this.#deps.nowMs();
    if (!this.#reads.mayStartRound(nowMs)) return;
    const id = this.#deps.ids.next();
    this.#reads.startRound(id, nowMs, this.#deps.node.raft.log.committed);
    this.#request(id);
  }

  /** Requests a read index again for all pending reads. A message may be lost, or the leader was not ready. */
  retry(): void {
    if (!this.#reads.hasPendingRound) return;
    const id = this.#deps.ids.next();
    this.#reads.recordRequest(id, this.#deps.nowMs());
    this.#request(id);
  }

  #request(id: number): void {
    this.#lastRequestId = id;
    this.#deps.node.readIndex(this.#encodeId(id));
  }

  tick(nowMs: number, hasLeader: boolean): void {
    const { counters, log, timeoutMs } = this.#deps;
    const slow = this.#reads.expire(nowMs, timeoutMs);
    counters.slowReadIndexes += slow;
    if (slow > 0) {
      const timeout = printDuration(timeoutMs);
      log.warn('timed out waiting for read index response (local node might have slow network)', { timeout });
    }
    if (!hasLeader || !this.#reads.shouldRetry(nowMs)) return;
    log.warn('waiting for ReadIndex response took too long, retrying', {
      'sent-request-id': new DataView(this.#encodeId(this.#lastRequestId).buffer).getBigUint64(0),
      'retry-timeout': printDuration(retryMs),
    });
    this.retry();
  }

  onReadState({ context, index }: ReadState): void {
    const { ids, log, counters } = this.#deps;
    const id = ids.suffixOf(readUint32(context, 0), readUint32(context, 4));
    if (this.#reads.resolve(id, index)) return;
    log.warn(
      'ignored out-of-date read index response; local node read indexes queueing up and waiting to be in sync with leader',
    );
    counters.slowReadIndexes++;
  }

  confirm(applied: number): void {
    this.#reads.confirm(applied, this.#deps.nowMs);
  }

  /** Retries the pending reads with the new leader. etcd fails them instead. */
  leaderChanged(): void {
    if (this.#reads.hasPendingRound) this.#deps.counters.readIndexesFailed++;
    this.retry();
  }

  failAll(error: ErrorName): void {
    this.#reads.failAll(error);
  }

  /** Encodes a request id as raft's read context: 8 bytes, big-endian, and unique across members. */
  #encodeId(id: number): Bytes {
    const bytes = new Uint8Array(8);
    writeUint32(bytes, 0, this.#deps.ids.high(id));
    writeUint32(bytes, 4, id % 0x1_0000_0000);
    return bytes;
  }
}
