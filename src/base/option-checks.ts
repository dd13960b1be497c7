/** Checks of options for callers in JavaScript, which has no compiler to find a mistyped one. */

interface Rules {
  /** Options that must not be missed, each with the names that other libraries have for it. */
  readonly names: Readonly<Record<string, readonly string[]>>;
  /** Options that do not exist here, by what to do instead. */
  readonly absent?: Readonly<Record<string, readonly string[]>>;
}

const cachedMax = 256;

/** Returns a function that throws a `TypeError`. `what` names the call. */
export function checkOf(what: string, rules: Rules): (options: object) => void {
  const adviceCache = new Map<string, string>();
  return (options) => {
    if (typeof options !== 'object')
      throw new TypeError(`the options of ${what} must be an object, not a ${typeof options}`);
    if (options instanceof AbortSignal) throw new TypeError(`${what} takes options: pass the signal as { signal }`);
    for (const name in options) {
      const advice = adviceCache.get(name) ?? adviceFor(name, rules);
      if (advice !== '') throw new TypeError(`${what} has no option '${name}': ${advice}`);
      if (adviceCache.size < cachedMax) adviceCache.set(name, advice);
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

/** One letter is missing, added or wrong, or two are swapped. Short names would match too many unrelated ones. */
function isTypoOf(given: string, right: string): boolean {
  if (right.length < 5) return false;
  let at = 0;
  while (at < right.length && given[at] === right[at]) at++;
  const restsMatch = (skipGiven: number, skipRight: number) =>
    given.slice(at + skipGiven) === right.slice(at + skipRight);
  const isSwapped = given[at] === right[at + 1] && given[at + 1] === right[at] && restsMatch(2, 2);
  return isSwapped || restsMatch(1, 0) || restsMatch(0, 1) || restsMatch(1, 1);
}

const shown = (value: unknown) => (typeof value === 'string' ? `'${value}'` : String(value));

export function checkOneOf(name: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value))
    throw new TypeError(`${name} must be one of ${allowed.map(shown).join(', ')}, not ${shown(value)}`);
}

/** Timers take NaN, which is what an unset variable becomes, for "at once". */
export function checkMilliseconds(name: string, value: number): void {
  if (Number.isNaN(Number(value))) throw new TypeError(`${name} must be a number of milliseconds, not ${shown(value)}`);
}
