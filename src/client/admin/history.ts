/** Asks when revisions were written, and by whom. Only Quorate's members know that. */
import { revisionsPerCallMax, writesRequest } from '../../base/write-times.js';
import { historyService, WriteInfoAuthor, type WriteInfo as WriteMessage } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';

/** What the cluster knows about the write that created a revision. Whatever it does not know is `undefined`. */
export interface WriteInfo {
  readonly revision: number;
  /** The write took effect between `notBefore` and `notAfter`, which are usually less than two seconds apart. */
  readonly notBefore: Date | undefined;
  readonly notAfter: Date | undefined;
  /** Who made the write. It is empty if authentication was off, and `undefined` if a lease ended. Only root sees it. */
  readonly user: string | undefined;
  /** Whether the write deleted the keys of a lease that expired or was revoked. Only root sees it. */
  readonly isLeaseEnd: boolean | undefined;
}

const dateOf = (timeMs: number) => (timeMs > 0 ? new Date(timeMs) : undefined);

function infoOf({ revision, notBeforeMs, notAfterMs, author, user }: WriteMessage): WriteInfo {
  const [isUser, isLeaseEnd] = [author === WriteInfoAuthor.USER, author === WriteInfoAuthor.LEASE_ENDED];
  return {
    revision,
    notBefore: dateOf(notBeforeMs),
    notAfter: dateOf(notAfterMs),
    user: isUser ? user : undefined,
    isLeaseEnd: isUser || isLeaseEnd ? isLeaseEnd : undefined,
  };
}

/**
 * When each revision since the last compaction was written, and by which user. Available as `etcd.history`. etcd and the
 * gRPC proxy reject these calls as unimplemented.
 */
export class History {
  readonly #caller: Caller;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Describes the write of each revision, such as a key's `modRevision`. The results are in the same order. */
  async writes(revisions: readonly number[], options?: CallOptions): Promise<WriteInfo[]> {
    if (!Array.isArray(revisions) || !revisions.every((revision) => Number.isSafeInteger(revision) && revision > 0))
      throw new TypeError('revisions must be an array of whole numbers above 0');
    const found: WriteInfo[] = [];
    for (let at = 0; at < revisions.length; at += revisionsPerCallMax) {
      const request = writesRequest(revisions.slice(at, at + revisionsPerCallMax));
      found.push(...(await this.#caller.call(historyService.writes, request, options)).writes.map(infoOf));
    }
    return found;
  }

  /**
   * Returns the revision that was current at `time`, to within two seconds, or `undefined` if no member knows it. Pass
   * it to a read as the option `revision`.
   */
  async revisionAt(time: Date, options?: CallOptions): Promise<number | undefined> {
    if (!(time instanceof Date) || Number.isNaN(time.getTime())) throw new TypeError('time must be a valid Date');
    const { revision } = await this.#caller.call(historyService.revisionAt, { timeMs: time.getTime() }, options);
    return revision > 0 ? revision : undefined;
  }
}
