/**
 * The rule for options, in the client and in all recipes: an option that would change a call's result takes effect or
 * throws a `TypeError`.
 *
 * A name that no call takes always throws. A call also rejects the options of other calls that it would seem to obey.
 * It accepts the rest, because programs pass one object to several calls: `lease` means nothing to a read.
 */
import { optionsChecker } from './option-checks.js';

/** The options of all calls, except those that only `connect` takes. */
export const optionNames = [
  ...(['signal', 'timeoutMs', 'endpoint', 'requireLeader', 'token', 'headers'] as const),
  // Reads and watches
  ...(['revision', 'serializable', 'keysOnly', 'limit', 'sortBy', 'order', 'only', 'keepLastGood'] as const),
  ...(['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision', 'waitsForQuota'] as const),
  // Writes
  ...(['ttlSeconds', 'lease', 'ignoreLease', 'ignoreValue', 'previous', 'isolation', 'indexes'] as const),
  // Leases, locks and administration
  ...(['id', 'keys', 'key', 'prefix', 'filter', 'vacancies', 'isLearner', 'allowStale', 'physical'] as const),
  // Queues and tasks
  ...(['schema', 'json', 'startsWhen', 'delayMs', 'priority', 'concurrency', 'attempts', 'backoff'] as const),
  ...(['timeLimitMs', 'maxAttempts', 'name', 'onProgress', 'retentionSeconds'] as const),
  // Other recipes
  ...(['after', 'intervalMs', 'timeZone', 'missed', 'everySeconds', 'metadata', 'balance'] as const),
  ...(['except', 'retryIf'] as const),
];

export type OptionName = (typeof optionNames)[number];

/** Maps a piece of advice to the options that a call must not ignore. */
type Rejections = Readonly<Record<string, readonly OptionName[]>>;

/** Returns the check for one call. `takes` lists its options besides `signal` and `timeoutMs`. */
export function checkerFor(callName: string, takes: readonly OptionName[], rejects: Rejections = {}) {
  const limits = (['signal', 'timeoutMs'] as const).filter((name) => !Object.values(rejects).flat().includes(name));
  return optionsChecker(callName, { takes: [...takes, ...limits], rejects, tolerates: optionNames });
}

/** For calls that run a handler many times, and would seem to limit each run. */
export const noTimeout: Rejections = { 'limit the time of a run in your function': ['timeoutMs'] };

export const filters = ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'] as const;

/** For writes and deletions, which would seem to be scheduled or limited as a queue's items are. */
export const notForWrites: Rejections = {
  'use a queue': ['delayMs'],
  "did you mean 'timeoutMs'?": ['timeLimitMs'],
};

export const leaseOptions = ['ttlSeconds', 'lease', 'ignoreLease'] as const;

/** For calls that share streams or leases with other calls, and so cannot act as another user. */
export const noToken: Rejections = { 'it uses the credentials of its client, so connect with this token': ['token'] };

/** For calls that take only `Limits`. */
export const checkLimits = checkerFor('this call', [], noToken);

/** For calls that take only `CallOptions`. */
export const checkCallOptions = checkerFor('this call', []);

/** For calls that only return an object whose methods take the options. */
export const checkNoOptions = optionsChecker('this call', {
  takes: [],
  rejects: { 'pass it to the methods of the result': [...leaseOptions, 'schema'] },
  tolerates: optionNames,
});
