/**
 * Slice sizes, thresholds for the slow paths of large inputs, and a few long intervals. No stored data and no file
 * format depends on them. A slice takes about 2 ms at most.
 *
 * Only the simulator modifies this table: it lowers the values during a run, so that small inputs exercise the paths
 * for large ones. Read each value at its point of use, never at import time.
 */
import { sliceCost } from './work.js';

export const workSizes = {
  /** The cost of one slice of a read. See `work.ts`. */
  readCost: sliceCost,
  /** Keys that one scan of the index looks at, including dead ones. */
  scannedKeys: 1024,
  /** A range is served within its turn if it exceeds neither of these limits. */
  inlineRangeKeys: 4000,
  inlineRangeBytes: 1 << 17,
  /** Keys that a range buffers at a time, unless it needs all of them at once. */
  windowKeys: 1024,
  /** Extra entries that a sorted range may collect before it sorts and truncates its selection. */
  spareEntries: 1024,
  /** Keys in the first chunk of a `RangeStream`. */
  firstChunkKeys: 10,

  /** A read-only transaction that costs no more than this runs inline. Larger ones share one slice per turn. */
  smallTxnCost: 200,
  /** A range in a transaction is served at once if its response is no longer than this. */
  smallTxnRangeBytes: 4096,
  /** A read-only transaction buffers this much of its response. Further ranges are read as the response is sent. */
  bufferedTxnBytes: 256 * 1024,
  /** Operations of a transaction that are validated between two budget checks. */
  checkedOps: 1000,

  /** Keys of a lease that are visited in one turn. */
  leaseChainKeys: 1000,
  /** For a lease with at most this many keys, rechecking their permissions is cheaper than caching. */
  recheckedLeaseKeys: 16,
  /** Nodes of a v2 listing that one slice writes. */
  listedNodes: 1000,

  /** Bytes that one slice of hashing reads. */
  hashedBytes: 1 << 20,
  /** Bytes that one slice of planning a client's snapshot reads. */
  plannedDumpBytes: 2 << 20,
  /** Revisions or leases that one slice loads from a leader's snapshot. */
  loadedRevisions: 4000,
  /** How long a leader keeps the entries after a snapshot that has arrived. Source: etcd `releaseDelayAfterSnapshot`. */
  retainAfterSnapshotMs: 30_000,
  /** Interval of automatic compactions in revision mode. */
  revisionCompactionMs: 300_000,

  /** The size of one WAL read. A read takes two turns, and must return more than a busy leader appends meanwhile. */
  logChunkBytes: 1 << 20,
  /** A response to a repairing member ends with the first row that exceeds this size. */
  repairPageBytes: 512 << 10,
};
