/** The error of everything that depended on revisions which the cluster no longer has. */
import { grpcCode } from '../wire/grpc/service.js';
import { EtcdError, historyResetText } from './errors.js';

/**
 * The cluster was restored from a backup, or replaced by another one. Revisions from before mean nothing now, so read
 * again what you need. `is('historyReset')` is true.
 */
export class HistoryResetError extends EtcdError {
  constructor(
    /** How the client has noticed it. */
    readonly detail: string,
    /** The highest revision that the client had seen before. */
    readonly previousRevision: number,
    /** The revision of the cluster now. 0 if it is not known yet. */
    readonly revision: number,
  ) {
    super(grpcCode.aborted, `${historyResetText}: ${detail}`);
  }
}
