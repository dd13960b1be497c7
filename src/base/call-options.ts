/**
 * The rule for options, in the client and in all recipes: an option that would change a call's result takes effect or
 * throws a `TypeError`.
 *
 * Each call lists the options that it takes, and those that it would seem to obey but does not. The misspellings and
 * other names of both kinds throw too. All other properties are accepted, because programs pass one object to several
 * calls: `lease` means nothing to a read, so a read ignores it.
 */
import { type OptionRules, optionsChecker } from './option-checks.js';

/** What other libraries and earlier releases call our options. */
export const otherNames = {
  signal: ['abortSignal'],
  timeoutMs: ['timeout', 'timeoutSeconds'],
  ttlSeconds: ['ttl', 'ttlMs', 'ttlSec', 'ttlSecs', 'expire', 'expires', 'expireIn', 'expiresIn', 'expiresAt'],
  lease: ['leaseId'],
  ignoreLease: ['keepLease', 'keepTtl'],
  ignoreValue: ['keepValue'],
  previous: ['prevKv'],
  ifAbsent: ['ifNotExists', 'ifExists', 'ifUnchanged', 'ifMatch', 'nx', 'prevExist', 'prevValue', 'prevIndex'],
  revision: ['rev', 'startRevision', 'fromRevision'],
  sortBy: ['sort', 'sortTarget', 'orderBy'],
  order: ['sortOrder', 'reverse', 'descending'],
  rangeEnd: ['to', 'end'],
  isLearner: ['learner', 'asLearner'],
  namespace: ['keyPrefix'],
  auth: ['username', 'password', 'credentials'],
  tls: ['ssl', 'ca', 'cacert', 'cert'],
  prefix: ['rivals'],
  delayMs: ['delay', 'delaySeconds'],
  timeZone: ['tz'],
  retentionSeconds: ['retention', 'retentionMs', 'keepSeconds'],
  name: ['as'],
  id: ['jobId'],
  concurrency: ['slots'],
  maxAttempts: ['attempts', 'attemptsMax', 'retries', 'maxRetries'],
  retryIf: ['triesNext'],
};

/**
 * Returns the check for one call. `takes` lists its options besides `signal` and `timeoutMs`. `rejects` maps a piece of
 * advice to the options that the call must not ignore.
 */
export function checkerFor(callName: string, takes: readonly string[], rejects: OptionRules['rejects'] = {}) {
  const limits = ['signal', 'timeoutMs'].filter((name) => !Object.values(rejects).flat().includes(name));
  return optionsChecker(callName, { takes: [...takes, ...limits], rejects, otherNames });
}

/** For calls that run a handler many times, and would seem to limit each run. */
export const noTimeout = { 'limit the time of a run in your function': ['timeoutMs'] };

export const leaseOptions = ['ttlSeconds', 'lease', 'ignoreLease'];

/** For calls that share streams or leases with other calls, and so cannot act as another user. */
export const noToken = { 'it uses the credentials of its client, so connect with this token': ['token'] };

/** For calls that take only `Limits`. */
export const checkLimits = checkerFor('this call', [], noToken);

/** For calls that take only `CallOptions`. */
export const checkCallOptions = checkerFor('this call', []);
