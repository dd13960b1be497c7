/** Rejects mistyped options that would lose messages, or make work run at the wrong time, if they were ignored. */
import { optionsChecker } from '../base/option-checks.js';

const delayMs = ['delay', 'delaySeconds'];

export const checkAddOptions = optionsChecker('add', { names: { delayMs, priority: [] } });

export const checkReleaseOptions = optionsChecker('release', { names: { delayMs } });

export const checkScheduleOptions = optionsChecker('schedule', { names: { timeZone: ['tz'], missed: [] } });

/** The options of all recipes, because programs pass one object to several calls. */
const shared = [
  ...['signal', 'timeoutMs', 'endpoint', 'requireLeader', 'token', 'headers', 'ttlSeconds', 'lease'],
  ...['startsWhen', 'schema', 'json', 'priority', 'delayMs', 'missed', 'timeZone'],
  ...['retentionSeconds', 'name', 'after', 'id', 'concurrency', 'maxAttempts', 'onProgress'],
  ...['metadata', 'balance', 'except', 'retryIf', 'everySeconds'],
];

const strictChecker = (callName: string, names: readonly string[]) =>
  optionsChecker(callName, { names: Object.fromEntries(names.map((name) => [name, []])), shared });

export const checkTopicOptions = strictChecker('topic', ['retentionSeconds']);

export const checkSubscribeOptions = strictChecker('subscribe', ['name', 'after', 'signal', 'timeoutMs']);

export const checkTasksOptions = strictChecker('tasks', ['retentionSeconds']);

export const checkWorkOptions = strictChecker('work', [
  'concurrency',
  'name',
  'maxAttempts',
  'ttlSeconds',
  'signal',
  'timeoutMs',
]);

export const checkUseOptions = strictChecker('use', ['retryIf', 'signal', 'timeoutMs']);
