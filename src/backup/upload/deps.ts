import type { MemberSource, WorkerSettings } from '../member/source.js';
import type { Repository } from '../repository.js';
import type { LogReader } from './log-reader.js';
import type { VerifyResult } from './verification.js';

export type EntryReader = Pick<LogReader, 'index' | 'read'>;

/** The dependencies of the uploader's operations: real ones in the uploader thread, fakes in the simulation. */
export interface UploadDeps {
  readonly settings: Pick<WorkerSettings, 'clusterId' | 'apply' | 'skipped' | 'forcedId'>;
  readonly member: MemberSource;
  readonly repository: Repository;
  readLog(afterIndex: number): EntryReader;
  /** Restores a chain up to an entry. */
  verify(chain: string, index: number): Promise<VerifyResult>;
  /** Whether this upload can still be throttled without missing its deadline. */
  canThrottle(): boolean;
  /** Called between slices of work. */
  pause(): Promise<void>;
  /** Four random hex digits. */
  chainSuffix(): string;
}
