/**
 * `/quorate/history`: the uncompacted changes of one key, newest first. It reads the index directly, because Range
 * requests cannot see past a deletion, and a watch would scan the changes of all keys.
 */
import { noLease } from '../../base/ids.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import { KeyState } from '../../mvcc/key-index.js';
import { errors } from '../../wire/errors.js';
import { checkRevision, covers, type KeyView } from './key-view.js';
import type { KeyChange, KeyHistory } from './views.js';

export const historyView: KeyView = ({ store, readable }, query, done) => {
  const key = query.get('key');
  if (key === undefined || key.length === 0) return done({ error: errors.emptyKey.text });
  if (!covers(readable, { start: key, end: endOfKey(key) }))
    return done({ error: errors.permissionDenied.text, status: 403 });
  const { revision: requested, limit } = query;
  const error = checkRevision(store, requested);
  if (error !== undefined) return done({ error });
  const compacted = Math.max(0, store.compactedRevision);
  const changes: KeyChange[] = [];
  const state = new KeyState();
  for (let until = requested || store.revision; until >= compacted;) {
    const revision = store.index.changedAt(key, until);
    const isPut = revision > 0 && store.index.findAt(key, revision, state);
    // A compaction that is still running may not have dropped an old deletion yet.
    if (!isPut && revision <= compacted) break;
    if (changes.length === limit) return done({ json: { compacted, changes, next: until } satisfies KeyHistory });
    changes.push(isPut ? putOf(state) : { revision, version: 0 });
    until = revision - 1;
  }
  done({ json: { compacted, changes } satisfies KeyHistory });
};

function putOf({ main, version, lease, storedBytes }: KeyState): KeyChange {
  return { revision: main, version, storedBytes, ...(lease !== noLease && { lease: String(lease) }) };
}
