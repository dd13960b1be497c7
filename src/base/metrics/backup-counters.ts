import type { JsonOut } from '../text/json.js';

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
  /** 1 while this member is the uploader. */
  active = 0;
  /** Unix times. A standby member gets them from the uploader. */
  lastSuccessSeconds = 0;
  lastVerifiedSeconds = 0;
  verifyIntervalSeconds = 0;
  failures = 0;
  /** The failures that kept changes or a snapshot from being saved. */
  uploadFailures = 0;
  /** This member's current error, or empty. */
  error = '';
  get failing(): number {
    return this.error === '' ? 0 : 1;
  }
  lastFailure: { readonly error: string; readonly timeMs: number } | undefined;
  /** 1 while this member's clock is too far from the others' to timestamp writes. */
  clockDiffers = 0;
  /** The flags whose values differ on another member. */
  differingFlags: readonly string[] = [];
  get settingsDiffer(): number {
    return Math.min(1, this.differingFlags.length);
  }
  place = '';
  chain = '';
  /** Known only to the current or last uploader. */
  contents: BackupContents | undefined;
  /** A member's data was wrong, and has been repaired at this entry. Its snapshots from before that may be wrong too. */
  suspectIndex = 0;
  /** An operator has asked some member for a snapshot that includes this entry. */
  wantedIndex = 0;
  /** The last log entry that this cluster is known to have saved. */
  savedIndex = 0;
  /** Counts operators' snapshot requests, so that a repeated request is tried at once. */
  snapshotRequests = 0;
  /** The status that this member reports to its peers. */
  peerStatus: () => Readonly<Record<string, JsonOut>> = () => ({});
}
