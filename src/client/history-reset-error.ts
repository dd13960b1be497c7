/** The error for operations that depended on revisions lost in a restore. */
import { grpcCode } from '../wire/grpc/service.js';
import { EtcdError, historyResetText } from './errors.js';

/**
 * The cluster was restored from a backup or replaced. Earlier revisions are no longer valid, so read your data again.
 * You can test for this error with `is('historyReset')`.
 */
export class HistoryResetError extends EtcdError {
  constructor(
    /** How the client detected the reset. */
    readonly detail: string,
    /** The highest revision that the client saw before the reset. */
    readonly previousRevision: number,
    /** The current revision of the cluster, or 0 if it is not known yet. */
    readonly revision: number,
  ) {
    super(grpcCode.aborted, `${historyResetText}: ${detail}`);
  }
}
