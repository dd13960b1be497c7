import type { JsonOut } from './json.js';

type Point = { readonly index: number; readonly revision: number; readonly timeMs: number };

/** What the current chain holds. */
export type BackupContents = {
  /** Its oldest snapshot, and its newest. */
  readonly oldest: Point;
  readonly snapshot: Point;
  /** The latest periods that cannot be restored by time. */
  readonly gaps: readonly { readonly fromMs: number; readonly toMs: number }[];
};

/** The state of the cluster's backup as this member knows it. Without `--backup-to`, it only passes on requests for a snapshot. */
export class BackupCounters {
  enabled = 0;
  /** 1 while this member does the work. */
  active = 0;
  /** Unix times. A member that stands by has them from the one that does the work. */
  lastSuccessSeconds = 0;
  lastVerifiedSeconds = 0;
  verifyIntervalSeconds = 0;
  failures = 0;
  /** Those of them that kept changes or a snapshot from being saved. */
  uploadFailures = 0;
  /** What fails on this member now. */
  error = '';
  get failing(): number {
    return this.error === '' ? 0 : 1;
  }
  lastFailure: { readonly error: string; readonly timeMs: number } | undefined;
  /** 1 while this member's clock differs from the others too much to date writes. */
  clockDiffers = 0;
  /** The flags whose values differ on another member. */
  differingFlags: readonly string[] = [];
  get settingsDiffer(): number {
    return Math.min(1, this.differingFlags.length);
  }
  place = '';
  chain = '';
  /** Known to the member that does the work, or did it last. */
  contents: BackupContents | undefined;
  /** A member's data was wrong, and has been repaired at this entry. Its snapshots from before that may be wrong too. */
  suspectIndex = 0;
  /** An operator has asked some member for a snapshot that includes this entry. */
  wantedIndex = 0;
  /** The last log entry that this cluster is known to have saved. */
  savedIndex = 0;
  /** Grows with each such request, so that a repeated one is tried at once. */
  snapshotRequests = 0;
  /** What other members are told. */
  peerStatus: () => Readonly<Record<string, JsonOut>> = () => ({});
}
