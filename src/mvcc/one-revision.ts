/** The rule for a read that takes several turns and has sent nothing before its end: it sees one revision. */
import { restartIfStale, type Work } from '../base/work.js';
import { Pin } from './pins.js';
import type { Store } from './store.js';

/**
 * Runs `read` at the store's present revision, which no compaction takes meanwhile. If a snapshot replaces the store,
 * it begins again at the revision of that. `oldest` is for a read that also looks at earlier revisions.
 */
export function atOneRevision<T>(
  store: Store,
  read: (revision: number) => Work<T>,
  oldest = Number.POSITIVE_INFINITY,
): Work<T> {
  let pin: Pin;
  function* pinned(): Work<T> {
    pin = new Pin(Math.min(store.revision, Math.max(oldest, store.compactedRevision)));
    store.pins.add(pin);
    try {
      return yield* read(store.revision);
    } finally {
      store.pins.remove(pin);
    }
  }
  return restartIfStale(pinned, () => {
    pin.progress++;
    return pin.isInvalid;
  });
}
