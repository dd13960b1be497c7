/** Finds valid rules that will not do what their author expects. */
import { printBytes, quote } from '../base/text/go-text.js';
import { limitNames } from '../diagnosis/quotas.js';
import { exceptedPrefixes, isForClients, type Rule } from './rules.js';
import { historyRateOf } from './tenant.js';

/** Whether each tenant of `inner` lies within one tenant of `outer`. */
function contains(outer: Rule, inner: Rule): boolean {
  if (isForClients(outer) !== isForClients(inner) || !inner.name.startsWith(outer.name)) return false;
  if (outer.subject === inner.subject && outer.name === inner.name)
    return outer.except?.every((name) => inner.except?.includes(name)) ?? true;
  switch (outer.subject) {
    case 'prefix':
      return true;
    case 'user':
    case 'address':
      return false;
    case 'eachUser':
      return inner.subject !== 'address' && inner.name !== 'root' && !outer.except?.includes(inner.name);
    case 'eachChildOf':
      return (
        inner.name.includes(outer.name.slice(-1), outer.name.length) &&
        !exceptedPrefixes(outer).some((prefix) => inner.name.startsWith(prefix))
      );
  }
}

const enclosingRules = (rule: Rule, rules: readonly Rule[]): Rule[] =>
  rules.filter((outer) => !outer.warnOnly && contains(outer, rule));

export function ruleWarnings(rules: readonly Rule[]): string[] {
  return rules.flatMap((rule) =>
    [...likelyTypos(rule), ...unreachableLimits(rule, rules)].map((text) => `rule ${rule.number}: ${text}`),
  );
}

function* likelyTypos({ subject, name, except = [] }: Rule): Generator<string> {
  for (const each of [name, ...except])
    if (/[*?]|^[\u2018-\u201e^]|\$\{|\{\{|\s$/.test(each))
      yield `${quote(each)} is matched literally, including any wildcard, variable, quotation mark or space`;
  if (subject !== 'eachChildOf') return;
  for (const each of except)
    if (each.includes(name.slice(-1)))
      yield `except takes the names of children, such as shop, so ${quote(each)} matches none`;
}

function* unreachableLimits(rule: Rule, rules: readonly Rule[]): Generator<string> {
  const enclosing = enclosingRules(rule, rules);
  for (const limit of limitNames) {
    const lower = rule[limit] < Infinity ? enclosing.find((outer) => outer[limit] < rule[limit]) : undefined;
    if (lower === undefined) continue;
    const unless = lower.subject === 'eachUser' && rule.subject === 'user' ? ' unless the user has the role root' : '';
    const remedy =
      lower.subject.startsWith('each') && lower.name !== rule.name ? '; list the tenant under its "except"' : '';
    yield `its ${limit} never applies${unless}, because rule ${lower.number} sets a lower limit${remedy}`;
  }
}

/** The rule with the highest `bytesPerSecond` that a tenant can reach. */
export function highestRateRule(rules: readonly Rule[]): Rule | undefined {
  return rules
    .filter((rule) => !rule.warnOnly && rule.bytesPerSecond < Infinity)
    .sort((a, b) => b.bytesPerSecond - a.bytesPerSecond)
    .find((rule) => enclosingRules(rule, rules).every((outer) => outer.bytesPerSecond >= rule.bytesPerSecond));
}

/** Finds a rule whose tenants have no `bytesPerSecond`. An excepted child is returned with its rule's number. */
export function findRuleWithoutRateLimit(rules: readonly Rule[]): Rule | undefined {
  const ofPrefixes = rules.filter((rule) => !rule.warnOnly && !isForClients(rule));
  const rated = ofPrefixes.filter((rule) => rule.bytesPerSecond < Infinity);
  const excepted = ofPrefixes.flatMap((rule) =>
    exceptedPrefixes(rule).map((name): Rule => ({ ...rule, subject: 'prefix', name, except: [] })),
  );
  // A parent prefix needs no rate limit if each of its children has one.
  const names = new Set(rated.map(({ name }) => name));
  return [...ofPrefixes, ...excepted].find(
    (rule) => !names.has(rule.name) && !rated.some((each) => contains(each, rule)),
  );
}

export interface HistoryLimits {
  readonly members: number;
  /** Undefined without automatic compaction, and infinite if that keeps a number of revisions. */
  readonly spanMs: number | undefined;
  readonly quotaBytes: number;
  /** The memory that the data may take before new keys are rejected. */
  readonly memoryBytes: number;
}

export function* historyWarnings(
  rules: readonly Rule[],
  { members, spanMs, quotaBytes, memoryBytes }: HistoryLimits,
): Generator<string> {
  const unrated = findRuleWithoutRateLimit(rules);
  if (unrated !== undefined) {
    const tenant = `${unrated.subject === 'prefix' ? 'the prefix' : 'a child of'} ${quote(unrated.name)}`;
    yield `rule ${unrated.number}: without bytesPerSecond, ${tenant} can fill the cluster with history`;
  }
  const rule = highestRateRule(rules);
  if (rule === undefined || spanMs === undefined) return;
  if (spanMs === Infinity) {
    yield `rule ${rule.number}: bytesPerSecond does not bound the history of a number of revisions; use --auto-compaction-mode=periodic`;
    return;
  }
  const [rate, seconds] = [historyRateOf(rule), Math.ceil(spanMs / 1000)];
  if (rate * members * seconds <= Math.min(quotaBytes, memoryBytes)) return;
  const product = `${printBytes(rate)} a second with the smallest writes, through ${members === 1 ? '1 member' : `${members} members`}, for ${seconds} s`;
  const capacity =
    memoryBytes < quotaBytes
      ? `the memory has room for ${printBytes(memoryBytes)}`
      : `the database's quota is ${printBytes(quotaBytes)}`;
  yield `rule ${rule.number}: one tenant can store ${printBytes(rate * members * seconds)} of history (${product}), but ${capacity}; lower bytesPerSecond or the retention`;
}
