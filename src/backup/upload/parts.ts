import type { MemberSource, WorkerSettings } from '../member/source.js';
import type { Repository } from '../repository.js';
import type { LogReader } from './log-reader.js';
import type { VerifyResult } from './verification.js';

export type EntryReader = Pick<LogReader, 'index' | 'read'>;

/** All that the operations of the uploader may use. The worker thread provides the real ones, and the simulation its own. */
export interface UploadParts {
  readonly settings: Pick<WorkerSettings, 'clusterId' | 'apply' | 'skipped'>;
  readonly member: MemberSource;
  readonly repository: Repository;
  readLog(afterIndex: number): EntryReader;
  /** Restores a chain up to an entry. */
  verify(chain: string, index: number): Promise<VerifyResult>;
  /** Whether this round may take longer for the sake of the member's clients. */
  hasTime(): boolean;
  /** Called between slices of work. */
  pause(): Promise<void>;
  /** Four random hex digits. */
  chainSuffix(): string;
}
