/** Log fields with the size of the value store, named as in etcd's log lines. */

import type { Fields } from '../base/logger.js';
import { printBytes } from '../base/text/go-text.js';
import type { ValueStore } from './value-store.js';

export function sizeFields(values: Pick<ValueStore, 'sizeBytes' | 'sizeInUseBytes'>): Fields {
  const [size, inUse] = [values.sizeBytes(), values.sizeInUseBytes()];
  return {
    'current-db-size-bytes': size,
    'current-db-size': printBytes(size),
    'current-db-size-in-use-bytes': inUse,
    'current-db-size-in-use': printBytes(inUse),
  };
}
