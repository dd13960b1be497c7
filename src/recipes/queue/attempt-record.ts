/**
 * The value of `attempts/ITEM`, which describes the attempts that an item has had, as JSON.
 *
 * A worker of 0.9.0 stores an empty value unless the item has failed, and counts attempts by the key's version.
 */
import type { Pair } from '../../client/index.js';
import { failureText } from '../failure-text.js';

export interface AttemptRecord {
  /** A postponement raises the key's version, but not this number. */
  readonly attempts: number;
  /** True if the last attempt ended with its worker's lease. */
  readonly isOrphaned?: boolean | undefined;
  /** Set if the item was released with a delay. A look-up needs this to find its key. */
  readonly dueMs?: number | undefined;
  /** Why and when the item has failed for good. */
  readonly error?: string;
  readonly failedMs?: number;
}

/** A failure must fit the padding of its item's addition, and the margin that a quota gives to a move. */
const failureBytesMax = 1_024;

export function decodeRecord(pair: Pair | undefined): AttemptRecord {
  const attempts = pair?.version ?? 0;
  if (!pair?.valueBytes.length) return { attempts };
  try {
    const record = pair.json<AttemptRecord>();
    return Number.isInteger(record.attempts) ? record : { attempts };
  } catch {
    // A value that somebody has overwritten must not stop the queue.
    return { attempts };
  }
}

export const encodeRecord = (record: AttemptRecord): string => JSON.stringify(record);

/** Describes a failure for storage. A long message is truncated. */
export function encodeFailure(cause: unknown, attempts: number): string {
  for (let lengthMax = failureBytesMax; ; lengthMax = Math.floor(lengthMax * 0.9)) {
    const json = encodeRecord({ error: failureText(cause, lengthMax), attempts, failedMs: Date.now() });
    if (Buffer.byteLength(json) <= failureBytesMax) return json;
  }
}
