/**
 * Refuses options that do harm when they are ignored, such as `ttl` for a put or `limit` for a deletion.
 *
 * JavaScript has no compiler to find them. Other unknown properties are accepted, because programs pass one object of
 * options to several calls.
 */

interface Rules {
  /** Options that must not be missed, each with the names that other libraries have for it. */
  readonly names: Readonly<Record<string, readonly string[]>>;
  /** Options that do not exist here, by what to do instead. */
  readonly absent?: Readonly<Record<string, readonly string[]>>;
}

const verdictsMax = 256;

/** Returns a function that throws a `TypeError`. `what` names the call. */
function checkOf(what: string, rules: Rules): (options: object) => void {
  const verdicts = new Map<string, string>();
  return (options) => {
    for (const name in options) {
      const advice = verdicts.get(name) ?? adviceFor(name, rules);
      if (advice !== '') throw new TypeError(`${what} has no option '${name}': ${advice}`);
      if (verdicts.size < verdictsMax) verdicts.set(name, advice);
    }
  };
}

/** Empty if the name is harmless. */
function adviceFor(name: string, { names, absent = {} }: Rules): string {
  if (Object.hasOwn(names, name)) return '';
  const plain = plainOf(name);
  const isAmong = (others: readonly string[]) => others.some((other) => plainOf(other) === plain);
  for (const [right, others] of Object.entries(names))
    if (isAmong([right, ...others]) || isTypoOf(plain, plainOf(right))) return `did you mean '${right}'?`;
  return Object.entries(absent).find(([, others]) => isAmong(others))?.[0] ?? '';
}

const plainOf = (name: string) => name.toLowerCase().replaceAll(/[-_]/g, '');

/** One letter is missing, added or wrong, or two are swapped. Short names have too many innocent neighbours. */
function isTypoOf(given: string, right: string): boolean {
  if (right.length < 5) return false;
  let at = 0;
  while (at < right.length && given[at] === right[at]) at++;
  const restsMatch = (skipGiven: number, skipRight: number) =>
    given.slice(at + skipGiven) === right.slice(at + skipRight);
  const isSwapped = given[at] === right[at + 1] && given[at + 1] === right[at] && restsMatch(2, 2);
  return isSwapped || restsMatch(1, 0) || restsMatch(0, 1) || restsMatch(1, 1);
}

const ttlSeconds = ['ttl', 'ttlMs', 'ttlSec', 'ttlSecs', 'expire', 'expires', 'expiresIn'];
const lease = ['leaseId'];

export const checkPutOptions = checkOf('put', {
  names: { ttlSeconds, lease, ignoreLease: ['keepLease'], ignoreValue: ['keepValue'] },
  absent: { 'use a transaction for a condition': ['ifNotExists', 'ifAbsent', 'prevExist', 'prevValue', 'prevIndex'] },
});

export const checkDeleteOptions = checkOf('delete', {
  names: { previous: ['prevKv'] },
  absent: {
    'it deletes the whole range': [
      ...['limit', 'dryRun', 'to', 'end', 'rangeEnd'],
      ...['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'],
    ],
    'use a transaction for a condition': ['prevValue', 'prevIndex'],
  },
});

export const checkWatchOptions = checkOf('watch', { names: { revision: ['rev', 'startRevision', 'fromRevision'] } });

export const checkLockOptions = checkOf('a lock or an election', { names: { ttlSeconds, lease } });

export const checkMemberOptions = checkOf('cluster.add', { names: { isLearner: ['learner', 'asLearner'] } });

export const checkConnectOptions = checkOf('connect', {
  names: { namespace: ['keyPrefix'], auth: ['username', 'credentials'], tls: ['ssl', 'ca', 'cacert', 'cert'] },
});
