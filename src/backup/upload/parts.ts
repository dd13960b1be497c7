import type { MemberSource, Reporter, WorkerSettings } from '../member/source.js';
import type { Repository } from '../repository.js';
import type { Verify } from './verification.js';

/** The environment of the code that makes backups. */
export interface UploadParts {
  readonly settings: WorkerSettings;
  readonly member: MemberSource;
  readonly repository: Repository;
  readonly reporter: Reporter;
  readonly verify: Verify;
}
