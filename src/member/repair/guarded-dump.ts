/** A dump reads all values, and so may find damage. Its reader must then fail, and not take what it has for the whole. */
import { noBytes } from '../../base/bytes.js';
import type { DatabaseDump } from '../snapshot/database-dump.js';

/** `caught` throws unless it has started a repair. */
export function guardedDump(dump: DatabaseDump, caught: (cause: unknown) => void): DatabaseDump {
  let lost = () => {};
  let isLost = false;
  const guarded = <T>(read: () => T, otherwise: T): T => {
    try {
      return isLost ? otherwise : read();
    } catch (cause) {
      caught(cause);
      isLost = true;
      lost();
      return otherwise;
    }
  };
  const { index, term, revision, confState } = dump;
  return {
    index,
    term,
    revision,
    confState,
    get sizeBytes() {
      return dump.sizeBytes;
    },
    plan: (bytes) => guarded(() => dump.plan(bytes), false),
    next: (bytes) => guarded(() => dump.next(bytes), noBytes),
    whenLost(listener) {
      lost = listener;
      dump.whenLost(listener);
    },
    close: () => dump.close(),
  };
}
