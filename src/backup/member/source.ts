/** The interface between the member's main thread and its uploader thread. */
import type { BackupContents } from '../../base/metrics/backup-counters.js';
import type { ClockStatus } from '../../member/time/peer-clocks.js';
import type { Fingerprint } from '../fingerprint.js';
import type { ApplySettings } from '../format/change-file.js';
import type { HistoryPoint } from '../format/names.js';
import type { Schedule } from '../options.js';
import type { RepositoryConfig } from '../repository.js';
import type { MainThreadMessage } from '../uploader/protocol.js';

/** The uploader's settings. IDs are in hex. */
export interface UploaderSettings {
  readonly memberId: string;
  /** The backup location, as shown in messages. */
  readonly place: string;
  readonly schedule: Schedule;
  /** Empty without encryption. */
  readonly keyId: string;
  readonly allowUnencrypted: boolean;
  /** The chain to resume after a repair or an uploader thread crash. Empty if unknown. */
  readonly chain: string;
  /** How far the backup reached before that repair or crash, or 0 if unknown. */
  readonly savedMs: number;
  readonly savedIndex: number;
}

/** The settings passed to the uploader thread. */
export interface WorkerSettings extends UploaderSettings {
  readonly access: RepositoryConfig;
  readonly compressAboveBytes: number | undefined;
  readonly clusterId: string;
  /** An ID shared by consecutive starts with `--force-new-cluster`. Empty without the flag. */
  readonly forcedId: string;
  readonly logFolder: string;
  readonly scratch: string;
  /** The limit when the thread starts. Messages report its changes. */
  readonly memoryLimitBytes: number;
  readonly apply: ApplySettings;
  /** Entries that the member has skipped, in the format of `--skip-entries`. */
  readonly skipped: readonly string[];
}

/** The settings that all members should have in common. String values are digests. */
export type SharedSettings = Schedule & {
  readonly keyId: string;
  readonly place: string;
  readonly serverSideEncryption: string;
};

/** How far the member has applied its log. */
export interface Position extends HistoryPoint {
  readonly term: number;
  /** The member's timeline. Its last mark is this position. */
  readonly marks: Float64Array;
  /** Every write acknowledged before this time is applied here. 0 without a fresh confirmation from the leader. */
  readonly confirmedMs: number;
}

/** The backup progress that members exchange. A time of 0 means never. */
export interface Progress {
  /** The cluster's current chain, as far as this member knows. Empty if there is none. */
  readonly chain: string;
  readonly savedIndex: number;
  /** A restore can reach every write up to this time. */
  readonly savedMs: number;
  readonly verifiedMs: number;
  /** The index and time up to which the backup supports restores by time. */
  readonly timedIndex: number;
  readonly timedMs: number;
  readonly isActive: boolean;
}

export interface PeerStatus extends Progress {
  readonly id: string;
  /** True if the member is the uploader, or is about to be, and has made progress recently. */
  readonly isWorking: boolean;
  readonly recordsTimes: boolean;
  readonly suspectIndex: number;
  readonly settings: SharedSettings;
}

export interface Report extends Progress {
  /** The current error, or an empty string. */
  readonly error: string;
  readonly uploadFailures: number;
  readonly contents: BackupContents | undefined;
}

export const idleReport: Report = {
  chain: '',
  savedIndex: 0,
  savedMs: 0,
  verifiedMs: 0,
  timedIndex: 0,
  timedMs: 0,
  isActive: false,
  error: '',
  uploadFailures: 0,
  contents: undefined,
};

export interface PeerSurvey {
  /** The peers that responded and have backups enabled. */
  readonly peers: readonly PeerStatus[];
  /** Whether this member is recording times. */
  readonly recordsTimes: boolean;
}

/** The member's inputs to snapshot and retention decisions. */
export interface MaintenanceInputs {
  /** Snapshots before this index may have come from a member with corrupt data. */
  readonly suspectIndex: number;
  /** An operator has requested a snapshot that includes this applied entry. */
  readonly wantedIndex: number;
  readonly clock: ClockStatus;
}

export interface MemberSource {
  /** Returns the applied position, after waiting up to `waitMs` for a linearizable read to confirm it. */
  position(waitMs: number): Promise<Position>;
  survey(): Promise<PeerSurvey>;
  /** Only one snapshot can be open at a time. */
  openSnapshot(): Promise<HistoryPoint & { readonly sizeBytes: number }>;
  /** Returns the next piece of the snapshot, or undefined at its end. */
  readSnapshot(): Promise<Uint8Array | undefined>;
  closeSnapshot(): Promise<void>;
  fingerprint(): Promise<HistoryPoint & { readonly fingerprint: Fingerprint }>;
  maintenanceInputs(): Promise<MaintenanceInputs>;
}

export type SourceMethod = keyof MemberSource;

export type FromWorker =
  | { readonly kind: 'call'; readonly id: number; readonly method: SourceMethod; readonly args: readonly unknown[] }
  | { readonly kind: 'started'; readonly procPath: string }
  | MainThreadMessage;

export type ToWorker =
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly message: string }
  | { readonly kind: 'memoryLimit'; readonly bytes: number }
  | { readonly kind: 'wake' | 'snapshotWanted' | 'finish' };
