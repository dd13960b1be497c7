/** The uploader's input events and output actions. Each operation produces exactly one result event. */

import type { Fields } from '../../base/logger.js';
import type { BackupContents } from '../../base/metrics/backup-counters.js';
import type { Chain } from '../chain.js';
import type { Fingerprint } from '../fingerprint.js';
import type { HistoryPoint } from '../format/names.js';
import type { MaintenanceInputs, PeerSurvey, Progress, Report } from '../member/source.js';
import type { VerifyResult } from '../upload/verification.js';
import type { RetentionPeriod } from './retention-plan.js';

/** Why a new chain is needed. */
export interface NewChainCause {
  /** The chain that cannot be continued; empty if there is none. */
  readonly previous: string;
  readonly isOurs: boolean;
  readonly reason: string;
  /** True if this member's log lacks entries that the chain needs. Another member may still have them. */
  readonly lacksLog: boolean;
}

/** A chain whose newest state cannot be restored, or that has forked. */
export interface BrokenChain {
  readonly chain: string;
  readonly reason: string;
}

/** A chain that a running member has written to, and the last index saved in it. */
export type KnownChain = Pick<Progress, 'chain' | 'savedIndex'>;

export interface RestorableEnd {
  /** The newest state of this cluster that can be restored from the chain. Undefined if none or unknown. */
  readonly end: HistoryPoint | undefined;
}

export type LiveState = HistoryPoint & { readonly fingerprint: Fingerprint };

/** Upload operations. Only one runs at a time. */
export type UploadOperation =
  | { readonly kind: 'survey'; readonly chain: string }
  | { readonly kind: 'link'; readonly abandoned: string; readonly current: string }
  | { readonly kind: 'search'; readonly known: readonly KnownChain[]; readonly broken: BrokenChain | undefined }
  | { readonly kind: 'begin'; readonly cause: NewChainCause }
  /** With `evenIfIdle`, a file is written even if it only records that time has passed. */
  | { readonly kind: 'save'; readonly evenIfIdle: boolean };

export type UploadResult =
  /**
   * `chainsInLocation` lists the other uploaders' chains that exist in this member's location. `isSuperseded` is true
   * if the `chain.json` of one of them says that it replaces this member's chain.
   */
  | {
      readonly kind: 'surveyed';
      readonly survey: PeerSurvey;
      readonly chainsInLocation: readonly string[];
      readonly isSuperseded: boolean;
    }
  | { readonly kind: 'linked' }
  /** Nothing was saved, because a copy of this cluster has written to the chain. */
  | { readonly kind: 'forked' }
  | ({ readonly kind: 'opened'; readonly chain: string; readonly index: number } & RestorableEnd)
  /** `keyId` identifies the existing backup's encryption key, or is empty. */
  | ({ readonly kind: 'noChain'; readonly cause: NewChainCause; readonly keyId: string } & RestorableEnd)
  /** At most one file was saved. The chain has all writes up to `completeMs`, which is 0 if unknown. */
  | ({
      readonly kind: 'saved';
      readonly hasMore: boolean;
      readonly hasWritten: boolean;
      readonly completeMs: number;
    } & Pick<Progress, 'savedIndex' | 'timedIndex' | 'timedMs'>)
  | Failed;

/** Maintenance operations. One runs at a time, in parallel with uploads. */
export type MaintenanceOperation =
  | { readonly kind: 'inspect'; readonly chain: string }
  | ({ readonly kind: 'prune'; readonly chain: string } & RetentionPeriod)
  | { readonly kind: 'snapshot'; readonly chain: string; readonly nowMs: number }
  | { readonly kind: 'fingerprint' }
  | { readonly kind: 'verify'; readonly chain: string; readonly index: number }
  | { readonly kind: 'markVerified'; readonly chain: string; readonly mark: HistoryPoint };

export interface Inspection {
  readonly chain: Chain;
  /** Another member has begun a chain that takes the place of this one. */
  readonly isSuperseded: boolean;
  /** Two copies of this cluster have written to the chain. */
  readonly isForked: boolean;
  /** The time of this cluster's latest restorable point, or 0 if none or unknown. */
  readonly restorableMs: number;
  readonly verifiedMs: number;
  readonly inputs: MaintenanceInputs;
  readonly contents: BackupContents | undefined;
}

export type MaintenanceResult =
  | ({ readonly kind: 'inspected' } & Inspection)
  | { readonly kind: 'pruned'; readonly files: number }
  | { readonly kind: 'snapshotSaved'; readonly file: string; readonly mark: HistoryPoint; readonly sizeBytes: number }
  | { readonly kind: 'fingerprinted'; readonly live: LiveState }
  | { readonly kind: 'verified'; readonly result: VerifyResult }
  | { readonly kind: 'markedVerified' }
  | Failed;

export interface Failed {
  readonly kind: 'failed';
  readonly error: string;
}

export type UploaderEvent =
  | { readonly kind: 'uploaded'; readonly result: UploadResult }
  | { readonly kind: 'maintained'; readonly result: MaintenanceResult }
  /** The timer has fired, or the member is about to truncate its log. */
  | { readonly kind: 'wake' }
  | { readonly kind: 'snapshotWanted' }
  /** A restore is waiting for the backup to cover the present. */
  | { readonly kind: 'saveWanted' }
  | { readonly kind: 'finish' };

export type MainThreadMessage =
  | { readonly kind: 'report'; readonly report: Report }
  /** Claims the uploader role for this long. A hung uploader loses the role when its claim expires. */
  | { readonly kind: 'claim'; readonly forMs: number }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn'; readonly message: string; readonly fields: Fields }
  | { readonly kind: 'failure'; readonly error: string }
  | { readonly kind: 'finished' };

export type Action =
  | { readonly kind: 'upload'; readonly operation: UploadOperation }
  | { readonly kind: 'maintain'; readonly operation: MaintenanceOperation }
  /** Replaces the previous timer. */
  | { readonly kind: 'setTimer'; readonly afterMs: number }
  | MainThreadMessage;
