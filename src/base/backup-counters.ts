/** The state of the cluster's backup as this member knows it. All of it is zero or empty without `--backup-to`. */
export class BackupCounters {
  enabled = 0;
  /** 1 while this member does the work. */
  active = 0;
  /** Unix times. A member that stands by has them from the one that does the work. */
  lastSuccessSeconds = 0;
  lastVerifiedSeconds = 0;
  verifyIntervalSeconds = 0;
  failures = 0;
  /** What fails on this member now. */
  error = '';
  get failing(): number {
    return this.error === '' ? 0 : 1;
  }
  /** For other members: the current chain, its last entry, and when this member's claim to the work expires. */
  chain = '';
  savedIndex = 0;
  workingUntilMs = 0;
  /** A member's data was wrong, and has been repaired at this entry. Its snapshots from before that may be wrong too. */
  suspectIndex = 0;
}
