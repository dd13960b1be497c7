/**
 * `/quorate/history`: the uncompacted changes of one key, newest first. It reads the index directly, because ranges
 * cannot see past a deletion, and a watch would scan the changes of all keys.
 */
import { noLease } from '../../base/ids.js';
import { endOfKey } from '../../base/range-ends.js';
import { KeyState } from '../../mvcc/key-index.js';
import { errors } from '../../wire/errors.js';
import { covers, type KeyView, revisionFault } from './key-view.js';
import type { KeyChange, KeyHistory } from './views.js';

export const historyView: KeyView = ({ store, readable }, query, answer) => {
  const key = query.get('key');
  if (key === undefined || key.length === 0) return answer({ fault: errors.emptyKey.text });
  if (!covers(readable, { start: key, end: endOfKey(key) }))
    return answer({ fault: errors.permissionDenied.text, status: 403 });
  const { revision: asked, limit } = query;
  const fault = revisionFault(store, asked);
  if (fault !== undefined) return answer({ fault });
  const compacted = Math.max(0, store.compactedRevision);
  const changes: KeyChange[] = [];
  const state = new KeyState();
  for (let until = asked || store.revision; until >= compacted; ) {
    const revision = store.index.changedAt(key, until);
    const isPut = revision > 0 && store.index.findAt(key, revision, state);
    // A compaction that is still running may not have dropped an old deletion yet.
    if (!isPut && revision <= compacted) break;
    if (changes.length === limit) return answer({ json: { compacted, changes, next: until } satisfies KeyHistory });
    changes.push(isPut ? putOf(state) : { revision, version: 0 });
    until = revision - 1;
  }
  answer({ json: { compacted, changes } satisfies KeyHistory });
};

function putOf({ main, version, lease, storedBytes }: KeyState): KeyChange {
  return { revision: main, version, storedBytes, ...(lease !== noLease && { lease: String(lease) }) };
}
