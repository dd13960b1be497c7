/** Validates options at run time, because JavaScript callers have no compiler to catch typos. */

export interface OptionRules {
  /** The options of the call. */
  readonly takes: readonly string[];
  /** Maps a piece of advice to the options that the call lacks, and must not ignore. */
  readonly rejects?: Readonly<Record<string, readonly string[]>>;
  /** Names that the call ignores, unless it rejects them. Any other name is an error. */
  readonly tolerates?: readonly string[];
}

/** Returns a validator that throws a `TypeError`, naming `callName`, for an unknown or unsupported option. */
export function optionsChecker(callName: string, rules: OptionRules): (options: object) => void {
  const { takes, rejects = {}, tolerates = [] } = rules;
  const rejected = Object.values(rejects).flat();
  const accepted = new Set([...takes, ...tolerates.filter((name) => !rejected.includes(name))]);
  return (options) => {
    if (typeof options !== 'object')
      throw new TypeError(`the options of ${callName} must be an object, not a ${typeof options}`);
    if (options instanceof AbortSignal) throw new TypeError(`${callName} takes options: pass the signal as { signal }`);
    for (const name in options)
      if (!accepted.has(name) && (options as Record<string, unknown>)[name] !== undefined)
        throw new TypeError(`${callName} has no option '${name}': ${adviceFor(name, rules)}`);
  };
}

function adviceFor(name: string, { takes, rejects = {} }: OptionRules): string {
  const advice = Object.entries(rejects).find(([, options]) => options.includes(name))?.[0];
  if (advice !== undefined) return advice;
  const meant = takes.find((option) => resembles(normalize(name), normalize(option)));
  return meant === undefined ? `it takes ${takes.join(', ') || 'none'}` : `did you mean '${meant}'?`;
}

/** True if one name contains the other, as with `ttl` and `ttlSeconds`, or they differ by a typo. */
const resembles = (typed: string, expected: string): boolean =>
  (Math.min(typed.length, expected.length) >= 3 && (typed.includes(expected) || expected.includes(typed))) ||
  isTypoOf(typed, expected);

const normalize = (name: string) => name.toLowerCase().replaceAll(/[-_]/g, '');

/** True if one letter is missing, added or wrong, or two are swapped. Skips short names, to avoid false matches. */
function isTypoOf(typed: string, expected: string): boolean {
  if (expected.length < 5) return false;
  let at = 0;
  while (at < expected.length && typed[at] === expected[at]) at++;
  const restsMatch = (skipTyped: number, skipExpected: number) =>
    typed.slice(at + skipTyped) === expected.slice(at + skipExpected);
  const isSwapped = typed[at] === expected[at + 1] && typed[at + 1] === expected[at] && restsMatch(2, 2);
  return isSwapped || restsMatch(1, 0) || restsMatch(0, 1) || restsMatch(1, 1);
}

const formatValue = (value: unknown) => (typeof value === 'string' ? `'${value}'` : String(value));

export function checkOneOf(name: string, value: string, allowed: readonly string[]): void {
  if (!allowed.includes(value))
    throw new TypeError(`${name} must be one of ${allowed.map(formatValue).join(', ')}, not ${formatValue(value)}`);
}

/** Rejects NaN (for example, from an unset variable), because a timer would fire at once. */
export function checkMilliseconds(name: string, value: number): void {
  if (Number.isNaN(Number(value)))
    throw new TypeError(`${name} must be a number of milliseconds, not ${formatValue(value)}`);
}
