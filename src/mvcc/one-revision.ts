/** Gives a multi-turn read a consistent revision. The read may be restarted, so it must send nothing until it ends. */
import { restartIfStale, type Work } from '../base/tasks/work.js';
import { Pin } from './pins.js';
import type { Store } from './store.js';

/**
 * Runs `read` at the current revision, pinned against compaction. If a snapshot replaces the store, the read restarts
 * at the new revision. Pass `oldest` if it also reads earlier revisions.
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
