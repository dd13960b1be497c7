/**
 * Lets an item pass its ID to a successor that is added by the transaction that completes it.
 *
 * etcd evaluates all conditions before the first operation, so the successor would find the ID in use. It also rejects a
 * deletion and a put of one key. The two operations therefore meet while their commit prepares them.
 */
import type { CallOptions, KeyRef, Operation } from '../../client/index.js';

type IdRecord = KeyRef<string, unknown>;

/** The record that a commit frees, by the commit's options. */
const freed = new WeakMap<CallOptions, { readonly key: string; isInherited: boolean }>();

/** Deletes the record of an ID, unless a later operation of the same commit inherits it. */
export const freeingId = (record: IdRecord): Operation<unknown> => ({
  ...record.delete(),
  async prepare(options) {
    const offer = { key: record.id, isInherited: false };
    freed.set(options, offer);
    // The commit starts to prepare all its operations in this tick.
    await undefined;
    return offer.isInherited ? record.get() : record.delete();
  },
});

/** Takes over an ID, if this commit frees it. Call it before the first `await` of `prepare`. */
export function inheritId(record: IdRecord, options: CallOptions): boolean {
  const offer = freed.get(options);
  if (offer?.key !== record.id) return false;
  offer.isInherited = true;
  return true;
}
