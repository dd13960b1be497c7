import type { JsonOut } from '../text/json.js';

type RestorePoint = { readonly index: number; readonly revision: number; readonly timeMs: number };

/** What the current chain holds. */
export type BackupContents = {
  /** The chain's oldest and newest snapshots. */
  readonly oldest: RestorePoint;
  readonly snapshot: RestorePoint;
  /** The most recent periods for which a point-in-time restore is impossible. */
  readonly gaps: readonly { readonly fromMs: number; readonly toMs: number }[];
};

/** This member's view of the cluster's backup. A member without `--backup-to` only forwards snapshot requests. */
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
  /** The log index at which a corrupt member was repaired. Its earlier snapshots may be corrupt too. */
  suspectIndex = 0;
  /** The log index that the next snapshot must include. An operator can request one on any member. */
  wantedIndex = 0;
  /** The last log entry that this cluster is known to have saved. */
  savedIndex = 0;
  /** Counts operators' snapshot requests, so that a repeated request is tried at once. */
  snapshotRequests = 0;
  /** The status that this member reports to its peers. */
  peerStatus: () => Readonly<Record<string, JsonOut>> = () => ({});
}
