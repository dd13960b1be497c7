/**
 * Rejects options that would do harm if they were ignored, such as `ttl` for a put or `limit` for a deletion.
 *
 * Plain JavaScript callers have no type checker to catch these mistakes. Other unknown properties are accepted, because
 * programs pass one object of options to several calls.
 */
import { optionsChecker } from '../base/option-checks.js';

const ttlSeconds = ['ttl', 'ttlMs', 'ttlSec', 'ttlSecs', 'expire', 'expires', 'expiresIn'];
const lease = ['leaseId'];

export const checkPutOptions = optionsChecker('put', {
  names: { ttlSeconds, lease, ignoreLease: ['keepLease'], ignoreValue: ['keepValue'] },
  absent: {
    'use a transaction for conditional writes': ['ifNotExists', 'ifAbsent', 'prevExist', 'prevValue', 'prevIndex'],
  },
});

export const checkDeleteOptions = optionsChecker('delete', {
  names: { previous: ['prevKv'] },
  absent: {
    'it deletes the whole range': [
      ...['limit', 'dryRun', 'to', 'end', 'rangeEnd'],
      ...['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'],
    ],
    'use a transaction for conditional writes': ['prevValue', 'prevIndex'],
  },
});

export const checkWatchOptions = optionsChecker('watch', {
  names: { revision: ['rev', 'startRevision', 'fromRevision'] },
});

export const checkLockOptions = optionsChecker('a lock or an election', {
  names: { ttlSeconds, lease, timeoutMs: ['timeout'] },
});

export const checkMemberOptions = optionsChecker('cluster.add', { names: { isLearner: ['learner', 'asLearner'] } });

export const checkConnectOptions = optionsChecker('connect', {
  names: { namespace: ['keyPrefix'], auth: ['username', 'credentials'], tls: ['ssl', 'ca', 'cacert', 'cert'] },
});

/**
 * Rejects the `{ prefix: true }` option of other clients. A string is allowed, because the object may double as a
 * range.
 */
export function rejectPrefixOption(what: string, options: object): void {
  if ((options as { readonly prefix?: unknown }).prefix === true)
    throw new TypeError(`${what} has no option 'prefix': pass a range such as { prefix: 'a/' } instead of the key`);
}
