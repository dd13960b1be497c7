/** What each call of the client takes and rejects, under the rule in `base/call-options.ts`. */
import { checkerFor, filters, leaseOptions, noToken, notForWrites, optionNames } from '../base/call-options.js';
import { optionsChecker } from '../base/option-checks.js';
import type { TlsSettings } from '../net/tls/tls-settings.js';
import type { ConnectOptions } from './connect.js';

const readOptions = ['revision', 'serializable', 'keysOnly', 'limit', 'sortBy', 'order'] as const;
const putOptions = [...leaseOptions, 'ignoreValue', 'previous'] as const;
const conditions = ['revision', ...filters] as const;
/** What would seem to spare some keys of a deletion. */
export const selections = ['limit', 'after', 'except', 'filter', ...filters] as const;

export const checkReadOptions = checkerFor('a read', [...readOptions, ...filters], {
  'start the range at a later key': ['after'],
});

export const checkRangeOptions = checkerFor('range', [], { 'leave the loop, or use list': ['limit'] });

export const checkCountOptions = checkerFor('count', ['revision'], { 'it counts the whole range': filters });

export const checkPutOptions = checkerFor('put', putOptions, {
  'use create, replace or a transaction for conditional writes': conditions,
  ...notForWrites,
});

export const checkUpdateOptions = checkerFor('update, create or replace', [...leaseOptions, 'previous'], {
  'it has its own condition, so use a transaction for others': conditions,
  'use attach': ['ignoreValue'],
  ...notForWrites,
});

export const checkAttachOptions = checkerFor('attach', ['previous'], {
  'pass a lease as the argument': ['ttlSeconds', 'ignoreLease'],
  'use a transaction for conditional writes': conditions,
  ...notForWrites,
});

export const checkDeleteOptions = checkerFor('delete', ['previous'], {
  'it deletes the whole range': selections,
  'use a transaction for conditional writes': conditions,
  ...notForWrites,
});

export const checkCommitOptions = checkerFor('commit', [...putOptions, 'revision']);

export const checkStmOptions = checkerFor('stm', ['isolation', ...leaseOptions], {
  'it reads the latest revision, and writes only if that is unchanged': conditions,
  ...notForWrites,
});

export const checkStmPutOptions = checkerFor('stm.put', leaseOptions, {
  'read the key with stm.get, and decide then': [...conditions, 'ignoreValue'],
  ...notForWrites,
});

export const checkStmGetOptions = checkerFor('stm.get', [], { 'it reads at the revision of the stm': ['revision'] });

export const checkWatchOptions = checkerFor('watch', ['revision', 'only', 'previous'], {
  'filter the changes in your loop': [...filters, 'filter'],
  ...noToken,
});

export const checkFollowOptions = checkerFor('follow or mirror', ['keepLastGood'], {
  'it delivers the whole range as it is now, so use list or watch': [
    ...(['revision', 'only', 'previous', 'limit', 'keysOnly'] as const),
    ...filters,
  ],
  'use a collection': ['schema'],
  ...noToken,
});

export const checkCollectionOptions = checkerFor('collection', ['indexes'], {
  'pass it to each write': leaseOptions,
  'pass it as the second argument': ['schema'],
});

export const checkGrantOptions = checkerFor('a lease', ['id']);

export const checkLockOptions = checkerFor('a lock or an election', ['ttlSeconds', 'lease'], noToken);

export const checkWaitOptions = checkerFor('WaitQueue', ['key', 'prefix', 'filter']);

export const checkObserveOptions = checkerFor('observe', ['vacancies'], {
  'it starts with the current leader': ['revision'],
  ...noToken,
});

export const checkMemberOptions = checkerFor('cluster.add', ['isLearner']);

export const checkRetryOptions = checkerFor('retry', [], {
  'it retries every transient error until its timeout': ['attempts', 'maxAttempts', 'backoff', 'retryIf'],
});

export const checkConnectOptions = optionsChecker('connect', {
  takes: [
    ...(['namespace', 'auth', 'tls', 'serverName', 'ordered', 'interceptors', 'headers', 'log'] as const),
    ...(['srvName', 'dns', 'prefer', 'order', 'syncIntervalMs'] as const),
    ...(['requestTimeoutMs', 'dialTimeoutMs', 'keepaliveTimeMs', 'keepaliveTimeoutMs'] as const),
  ] satisfies (keyof ConnectOptions)[],
  rejects: {
    "pass it in 'auth'": ['token', 'user', 'password'],
    "did you mean 'namespace'?": ['prefix'],
  },
});

export const checkAuthOptions = optionsChecker('auth', { takes: ['user', 'password', 'token'] });

/** Checks only plain objects, because a method that is used as a callback gets an index, an event or a signal's name. */
const ifPlain = (check: (options: object) => void) => (argument: unknown) => {
  if (argument?.constructor === Object) check(argument);
};

export const checkAtOptions = ifPlain(optionsChecker('at', { takes: [] }));

export const checkCloseOptions = ifPlain(optionsChecker('close', { takes: [], tolerates: optionNames }));

export const checkSrvOptions = optionsChecker('the first argument of connect', { takes: ['srv'] });

export const checkTlsOptions = optionsChecker('tls', {
  takes: [
    ...(['ca', 'cert', 'key', 'isSelfSigned', 'crl', 'cipherSuites', 'minVersion', 'maxVersion'] as const),
    ...(['clientCert', 'clientKey', 'requestCert', 'allowedCommonNames', 'allowedHosts', 'skipAddressCheck'] as const),
  ] satisfies (keyof TlsSettings)[],
});

/**
 * Rejects the `{ prefix: true }` option of other clients. A string is allowed, because the object may double as a
 * range.
 */
export function rejectPrefixOption(what: string, options: object): void {
  if ((options as { readonly prefix?: unknown }).prefix === true)
    throw new TypeError(`${what} has no option 'prefix': pass a range such as { prefix: 'a/' } instead of the key`);
}
