/** What each call of a queue takes and rejects, under the rule in `base/call-options.ts`. */
import { checkerFor, leaseOptions, noToken, notForWrites } from '../../base/call-options.js';

const forWork = {
  'pass it to work, which runs the items': ['timeLimitMs', 'attempts', 'maxAttempts', 'backoff'],
} as const;
const noExpiry = { 'an item stays until it is done': leaseOptions };
const notForAdditions = { ...noExpiry, ...forWork, ...noToken };

export const checkQueueOptions = checkerFor('queue', ['startsWhen', 'schema', 'json'], {
  'pass it to add': ['delayMs', 'priority'],
  'pass it to work': ['concurrency'],
  'an item stays until it is done or removed': ['retentionSeconds'],
  'items do not expire, and work, take and items choose the lease of a worker': leaseOptions,
  ...forWork,
});

export const checkAddOptions = checkerFor('add', ['delayMs', 'priority', 'id'], notForAdditions);

export const checkAddingOptions = checkerFor('adding', ['delayMs', 'priority', 'id'], notForAdditions);

/** Rejects the options of a commit that would seem to apply to an addition, unless `adding` got them too. */
export function rejectMisplacedForAdding(given: object, options: object): void {
  const lacked = (['delayMs', 'priority', 'id'] as const).filter((name) => Reflect.get(given, name) === undefined);
  checkerFor('a transaction', [], { 'pass it to adding': lacked, ...noExpiry })(options);
}

export const checkAddAllOptions = checkerFor('addAll', ['delayMs', 'priority'], {
  'an ID names one item, so use add': ['id'],
  ...notForAdditions,
});

export const checkTakeOptions = checkerFor('take or items', ['ttlSeconds', 'lease'], {
  'use work for concurrency, limited retries and time limits': [
    'timeLimitMs',
    'concurrency',
    'attempts',
    'maxAttempts',
    'backoff',
  ],
  ...noToken,
});

export const checkWorkOptions = checkerFor(
  'work',
  ['concurrency', 'attempts', 'backoff', 'timeLimitMs', 'ttlSeconds'],
  {
    "did you mean 'attempts'?": ['maxAttempts'],
    'it grants its own lease, so pass ttlSeconds': ['lease'],
    "to limit each attempt, pass 'timeLimitMs'": ['timeoutMs'],
    ...noToken,
  },
);

export const checkCountsOptions = checkerFor('counts', [], { 'it shows the current state': ['revision'] });

export const checkGetOptions = checkerFor('get', [], { 'it shows the current state': ['revision'] });

export const checkCancelOptions = checkerFor('cancel', [], {
  'it acts on the current state': ['revision'],
  ...notForWrites,
});

export const checkFailedOptions = checkerFor('failed', [], {
  'it shows the current state': ['revision'],
  'it lists all items in the order of the queue': ['limit', 'sortBy', 'order'],
});

export const checkReleaseOptions = checkerFor('release', ['delayMs'], { 'an item keeps its priority': ['priority'] });

export const checkPostponeOptions = checkerFor('postpone', ['delayMs'], {
  'an item keeps its priority and its ID': ['priority', 'id'],
  ...noToken,
});

export const checkFailOptions = checkerFor('fail', [], { 'the item is not retried': ['delayMs'], ...noToken });

export const checkRetryOptions = checkerFor('retry', [], {
  'the item returns at once, with its priority': ['delayMs', 'priority'],
  ...forWork,
});
