/** Validates options at run time, because JavaScript callers have no compiler to catch typos. */

export interface OptionRules {
  /** The options of the call. Their misspellings and other names are rejected. */
  readonly takes: readonly string[];
  /** Maps a piece of advice to the options that the call lacks, and must not ignore under any name. */
  readonly rejects: Readonly<Record<string, readonly string[]>>;
  /** Maps an option to its other names. */
  readonly otherNames: Readonly<Record<string, readonly string[]>>;
}

const adviceCacheSizeMax = 256;

/** Returns a validator that throws a `TypeError`, naming `callName`, for a misspelled or unsupported option. */
export function optionsChecker(callName: string, rules: OptionRules): (options: object) => void {
  const adviceCache = new Map<string, string>();
  return (options) => {
    if (typeof options !== 'object')
      throw new TypeError(`the options of ${callName} must be an object, not a ${typeof options}`);
    if (options instanceof AbortSignal) throw new TypeError(`${callName} takes options: pass the signal as { signal }`);
    for (const name in options) {
      const advice = adviceCache.get(name) ?? adviceFor(name, rules);
      if (advice !== '' && (options as Record<string, unknown>)[name] !== undefined)
        throw new TypeError(`${callName} has no option '${name}': ${advice}`);
      if (adviceCache.size < adviceCacheSizeMax) adviceCache.set(name, advice);
    }
  };
}

/** Returns the advice for a misspelled or unsupported option, or '' for a name that is accepted. */
function adviceFor(name: string, { takes, rejects, otherNames }: OptionRules): string {
  if (takes.includes(name)) return '';
  const typed = normalize(name);
  const isNameOf = (option: string) => [option, ...(otherNames[option] ?? [])].map(normalize).includes(typed);
  const advice = Object.entries(rejects).find(([, options]) => options.some(isNameOf))?.[0];
  const meant = takes.find((option) => isNameOf(option) || isTypoOf(typed, normalize(option)));
  return advice ?? (meant === undefined ? '' : `did you mean '${meant}'?`);
}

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
