/** A watch cannot go on, because the cluster has forgotten a part of what it must report. */
import { errors } from '../../wire/errors.js';
import { EtcdError } from '../errors.js';

export class WatchCompactedError extends EtcdError {
  /** `revision` is the first one that the cluster still has. Everything between the last event and it is lost. */
  constructor(readonly revision: number) {
    super(errors.compacted.code, errors.compacted.text);
  }
}
