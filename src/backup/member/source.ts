/** The interface between the member's thread and the worker thread that makes its backups. */
import type { Fields } from '../../base/logger.js';
import type { Fingerprint } from '../fingerprint.js';
import type { ApplySettings } from '../format/change-file.js';
import type { Mark } from '../format/names.js';
import type { Schedule } from '../options.js';
import type { Access } from '../repository.js';

/** What the worker gets at its start. Ids are in hex. */
export interface WorkerSettings {
  readonly access: Access;
  readonly schedule: Schedule;
  readonly clusterId: string;
  readonly memberId: string;
  readonly logFolder: string;
  readonly scratch: string;
  readonly memoryLimitBytes: number;
  readonly apply: ApplySettings;
  /** Entries that the member has left out, as `--skip-entries` names them. */
  readonly skipped: readonly string[];
  /** The cluster's chain, if the process knows it from before a repair or a crash of the worker. Otherwise empty. */
  readonly chain: string;
}

/** How far the member has applied its log. */
export interface Position extends Mark {
  readonly term: number;
  /** Index, revision and time of each mark that was asked for. The last one is this position. */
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
}

export interface PeerStatus extends Progress {
  readonly id: string;
  /** The member does the work, or is about to, and has made progress lately. */
  readonly isWorking: boolean;
  readonly suspectIndex: number;
}

export interface Report extends Progress {
  readonly isActive: boolean;
  /** When this member last claimed the work or made progress with it. 0 if it has no claim. */
  readonly workedMs: number;
  /** What fails now; empty if nothing does. */
  readonly error: string;
}

export interface MemberSource {
  /** Waits up to `waitMs` for the leader's confirmation. Returns the marks after `afterIndex`. */
  position(afterIndex: number, waitMs: number): Promise<Position>;
  /** Asks the other members. Leaves out those that do not answer or make no backups. */
  peers(): Promise<readonly PeerStatus[]>;
  /** One snapshot is open at a time. */
  openSnapshot(): Promise<Mark & { readonly sizeBytes: number }>;
  /** Undefined at the end. */
  readSnapshot(): Promise<Uint8Array | undefined>;
  closeSnapshot(): Promise<void>;
  fingerprint(): Promise<Mark & { readonly fingerprint: Fingerprint }>;
  /** Snapshots before this index may be those of a member whose data was wrong. */
  suspectIndex(): Promise<number>;
}

export type SourceMethod = keyof MemberSource;

/** What the worker tells without waiting for an answer. */
export interface Reporter {
  report(report: Report): void;
  log(level: 'info' | 'warn', message: string, fields: Fields): void;
  countFailure(): void;
}

export type FromWorker =
  | { readonly kind: 'call'; readonly id: number; readonly method: SourceMethod; readonly args: readonly unknown[] }
  | { readonly kind: 'report'; readonly report: Report }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn'; readonly message: string; readonly fields: Fields }
  | { readonly kind: 'failure' }
  | { readonly kind: 'finished' };

export type ToWorker =
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'error'; readonly id: number; readonly message: string }
  /** The log is about to be shortened. */
  | { readonly kind: 'hurry' }
  | { readonly kind: 'finish' };
