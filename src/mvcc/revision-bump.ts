/** Raises the revision of a cluster that may have lost writes, so that it never reuses one that clients have seen. */
import { noBytes } from '../base/bytes.js';
import type { Logger } from '../base/logger.js';
import { scheduleCompaction } from './compaction.js';
import type { ValueStore } from './value-store.js';

/** The bump that Kubernetes recommends. */
export const bumpStep = 1_000_000_000;

/**
 * Stores an empty row `amount` above the revision `latest`, and marks everything before it as compacted. Both take
 * effect when the values are next loaded. Source: etcd `snapshot.Restore`.
 */
export function bumpRevision(values: ValueStore, latest: number, amount: number, log: Logger): void {
  const revision = latest + amount;
  log.info('bumping latest revision', {
    'latest-revision': latest,
    'bump-amount': amount,
    'new-latest-revision': revision,
  });
  values.append(revision, 0, false, noBytes);
  log.info('marking revision compacted', { revision });
  scheduleCompaction(values, revision);
}
