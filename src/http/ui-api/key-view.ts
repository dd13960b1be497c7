/** Code shared by the key endpoints. Each endpoint shows only the keys that its caller may read. */

import type { KeyRange } from '../../auth/key-range.js';
import { type Bytes, compareBytes } from '../../base/bytes.js';
import { compareEnds } from '../../base/keys/range-ends.js';
import type { Usage } from '../../base/metrics/usage.js';
import type { TaskQueue } from '../../base/tasks/task-queue.js';
import type { JsonOut } from '../../base/text/json.js';
import type { LeaseStore } from '../../lease/store.js';
import type { Store } from '../../mvcc/store.js';
import type { Quotas } from '../../quotas/quotas.js';
import type { User } from '../../quotas/tenant.js';
import { errors } from '../../wire/errors.js';
import type { Query } from './query.js';

export interface KeyViewDeps {
  readonly store: Store;
  readonly leases: LeaseStore;
  readonly readable: readonly KeyRange[];
  readonly taskQueue: TaskQueue;
  readonly quotas?: Quotas | undefined;
  /** The caller's quota user and write permission. Undefined without quotas. */
  readonly writer?: { readonly user: User | undefined; mayPut(key: Bytes): boolean } | undefined;
  /** The usage counters of the requesting client. */
  readonly usage?: Usage | undefined;
  nowMs(): number;
}

/** A JSON result or an error. The default error status is 400. */
export type KeyResult = { readonly json: JsonOut } | { readonly error: string; readonly status?: number };
export type KeyView = (deps: KeyViewDeps, query: Query, done: (result: KeyResult) => void) => void;

/** Returns an error text if keys cannot be read at this revision. */
export function checkRevision(store: Store, revision: number): string | undefined {
  if (Number.isNaN(revision)) return 'revision is not a number';
  const error = store.checkRevision(revision);
  return error && errors[error].text;
}

export const covers = (ranges: readonly KeyRange[], range: KeyRange): boolean =>
  ranges.some(({ start, end }) => compareBytes(start, range.start) <= 0 && compareEnds(range.end, end) <= 0);
