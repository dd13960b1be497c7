/** The interface between the member's thread and the worker thread that makes its backups. */
import type { BackupContents } from '../../base/backup-counters.js';
import type { Fingerprint } from '../fingerprint.js';
import type { ApplySettings } from '../format/change-file.js';
import type { Mark } from '../format/names.js';
import type { Schedule } from '../options.js';
import type { Access } from '../repository.js';
import type { Notice } from '../uploader/protocol.js';
import type { ClockVerdict } from './peer-clocks.js';

/** Both clocks, read together. Only the wall clock can jump. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** IDs are in hex. */
export interface UploaderSettings {
  readonly memberId: string;
  /** For messages. */
  readonly place: string;
  readonly schedule: Schedule;
  /** Empty without encryption. */
  readonly keyId: string;
  readonly allowUnencrypted: boolean;
  /** The cluster's chain, if the process knows it from before a repair or a crash of the worker. Otherwise empty. */
  readonly chain: string;
}

/** What the worker gets at its start. */
export interface WorkerSettings extends UploaderSettings {
  readonly access: Access;
  readonly compressAboveBytes: number | undefined;
  readonly clusterId: string;
  readonly logFolder: string;
  readonly scratch: string;
  readonly memoryLimitBytes: number;
  readonly apply: ApplySettings;
  /** Entries that the member has left out, as `--skip-entries` names them. */
  readonly skipped: readonly string[];
}

/** The settings that all members should have in common. The texts are digests. */
export type SharedSettings = Schedule & {
  readonly keyId: string;
  readonly place: string;
  readonly serverSideEncryption: string;
};

/** How far the member has applied its log. */
export interface Position extends Mark {
  readonly term: number;
  /** The member's timeline. The last one is this position. */
  readonly marks: Float64Array;
  /** All writes that any member acknowledged before this time are applied. 0 if no leader has just confirmed that. */
  readonly confirmedMs: number;
}

/** What members tell each other. Times are 0 for never. */
export interface Progress {
  /** The chain that this member writes, or last knew to be the cluster's. Empty if there is none. */
  readonly chain: string;
  readonly savedIndex: number;
  readonly savedMs: number;
  readonly verifiedMs: number;
  /** Where the stored coverage ends. */
  readonly timedIndex: number;
  readonly timedMs: number;
  readonly isActive: boolean;
}

export interface PeerStatus extends Progress {
  readonly id: string;
  /** The member does the work, or is about to, and has made progress lately. */
  readonly isWorking: boolean;
  readonly recordsTimes: boolean;
  readonly suspectIndex: number;
  /** Undefined for release 0.2.0. */
  readonly settings: SharedSettings | undefined;
}

export interface Report extends Progress {
  /** What fails now; empty if nothing does. */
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

export interface Survey {
  /** Without the members that do not answer or make no backups. */
  readonly peers: readonly PeerStatus[];
  /** Whether this member does. */
  readonly recordsTimes: boolean;
}

/** What decides on snapshots and retention, apart from the files. */
export interface Demands {
  /** Snapshots before this index may be those of a member whose data was wrong. */
  readonly suspectIndex: number;
  /** An operator waits for a snapshot that includes this entry, which this member has applied. */
  readonly wantedIndex: number;
  readonly clock: ClockVerdict;
}

export interface MemberSource {
  /** Waits up to `waitMs` for the leader's confirmation. */
  position(waitMs: number): Promise<Position>;
  survey(): Promise<Survey>;
  /** One snapshot is open at a time. */
  openSnapshot(): Promise<Mark & { readonly sizeBytes: number }>;
  /** Undefined at the end. */
  readSnapshot(): Promise<Uint8Array | undefined>;
  closeSnapshot(): Promise<void>;
  fingerprint(): Promise<Mark & { readonly fingerprint: Fingerprint }>;
  demands(): Promise<Demands>;
}

export type SourceMethod = keyof MemberSource;

export type FromWorker =
  | { readonly kind: 'call'; readonly id: number; readonly method: SourceMethod; readonly args: readonly unknown[] }
  | Notice;

export type ToWorker =
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly message: string }
  | { readonly kind: 'wake' | 'snapshotWanted' | 'finish' };
