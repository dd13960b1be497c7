/** Defragments the value store on request, and at startup if that frees enough space. */

import type { Logger } from '../../base/logger.js';
import { printBytes, printDuration } from '../../base/text/go-text.js';
import { sizeFields } from '../../mvcc/size-fields.js';
import type { StoredValues } from './stored-values.js';

export interface DefragmentOptions {
  readonly values: StoredValues;
  readonly path: string;
  readonly log: Logger;
}

export function defragment({ values, path, log }: DefragmentOptions, done: (error: string | undefined) => void): void {
  const startedMs = values.io.nowMs();
  const [size, inUse] = [values.sizeBytes(), values.sizeInUseBytes()];
  log.info('defragmenting', { path, ...sizeFields(values) });
  values.defragment((error) => {
    if (error !== undefined) return done(error);
    log.info('finished defragmenting directory', {
      path,
      'current-db-size-bytes-diff': values.sizeBytes() - size,
      'current-db-size-in-use-bytes-diff': values.sizeInUseBytes() - inUse,
      ...sizeFields(values),
      took: printDuration(values.io.nowMs() - startedMs),
    });
    done(undefined);
  });
}

/** Defragments if that frees at least `--bootstrap-defrag-threshold-megabytes`. A threshold of 0 disables this. */
export async function defragmentAtStart(options: DefragmentOptions, thresholdMegabytes: number): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const { values, log } = options;
  const threshold = thresholdMegabytes * 2 ** 20;
  if (values.sizeBytes() - values.sizeInUseBytes() >= threshold) {
    const error = await new Promise<string | undefined>((resolve) => defragment(options, resolve));
    if (error !== undefined) log.warn('failed to defragment', { error });
    return;
  }
  log.info('Skipping defragmentation', {
    ...sizeFields(values),
    'bootstrap-defrag-threshold-bytes': threshold,
    'bootstrap-defrag-threshold': printBytes(threshold),
  });
}
