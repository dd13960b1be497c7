/** What each recipe takes and rejects, under the rule in `base/call-options.ts`. */
import { checkerFor, leaseOptions, noTimeout, noToken } from '../base/call-options.js';

const noOrder = { 'use a queue for delays and priorities': ['delayMs', 'priority'] } as const;
const ownLease = { 'it grants its own lease, so pass ttlSeconds': ['lease'] } as const;
const noSchema = { 'it does not validate values': ['schema'] } as const;

export const checkGoAddOptions = checkerFor('add', [], {
  'an item stays until it is taken': leaseOptions,
  'use queue instead': ['delayMs', 'priority', 'id'],
  ...noToken,
});

export const checkScheduleOptions = checkerFor('schedule', ['timeZone', 'missed', 'ttlSeconds'], {
  ...noTimeout,
  ...ownLease,
  ...noToken,
});

export const checkIntervalOptions = checkerFor('the interval of a schedule', ['everySeconds'], {
  'pass it in the options of schedule': ['timeZone', 'missed', 'ttlSeconds', 'signal', 'timeoutMs', 'delayMs'],
});

/** `ttlSeconds` would seem to set the retention. Beside `retentionSeconds`, it must be meant for another call. */
function retentionChecker(callName: string) {
  const takes = ['retentionSeconds', 'schema'] as const;
  const check = checkerFor(callName, takes);
  const checkWithoutRetention = checkerFor(callName, takes, { "did you mean 'retentionSeconds'?": leaseOptions });
  return (options: { readonly retentionSeconds?: number | undefined }) =>
    (options.retentionSeconds === undefined ? checkWithoutRetention : check)(options);
}

export const checkTopicOptions = retentionChecker('topic');

export const checkPublishOptions = checkerFor('publish', [], {
  "a message expires after the topic's retentionSeconds": leaseOptions,
  'a topic does not detect duplicates': ['id'],
  ...noOrder,
  ...noToken,
});

export const checkSubscribeOptions = checkerFor('subscribe', ['name', 'after'], {
  "pass a position as 'after'": ['revision'],
  ...noToken,
});

export const checkTasksOptions = retentionChecker('tasks');

export const checkSubmitOptions = checkerFor('submit', ['id'], {
  'a task stays until it has run': leaseOptions,
  ...noOrder,
  ...noToken,
});

export const checkWorkOptions = checkerFor('work', ['concurrency', 'name', 'maxAttempts', 'ttlSeconds'], {
  'a task whose handler throws is not retried, so use a queue': ['backoff'],
  "did you mean 'maxAttempts'?": ['attempts'],
  ...ownLease,
  ...noToken,
});

export const checkResultOptions = checkerFor('result', ['onProgress'], noToken);

export const checkHoldOptions = checkerFor('hold', ['lease'], { 'pass a lease': ['ttlSeconds'] });

export const checkLeadingOptions = checkerFor('whileLeading', ['ttlSeconds'], { ...ownLease, ...noToken });

export const checkRegisterOptions = checkerFor('register', ['metadata', 'ttlSeconds'], {
  ...ownLease,
  ...noSchema,
  ...noToken,
});

export const checkJoinOptions = checkerFor('join', ['everySeconds', 'ttlSeconds'], {
  ...ownLease,
  ...noSchema,
  ...noToken,
});

export const checkViewOptions = checkerFor('a view', ['balance'], {
  'it shows the current state': ['revision'],
  ...noSchema,
  ...noToken,
});

export const checkUseOptions = checkerFor('use', ['retryIf'], {
  'it tries each instance once, while retryIf allows it': ['attempts', 'maxAttempts', 'except'],
});

export const checkPickOptions = checkerFor('pick', ['except'], { 'pass it to instances': ['balance'] });
