/** Says which members took a change, and what follows from it. */
import { visibleText } from '../../../base/text/visible-text.js';
import { isClientName } from '../../../diagnosis/settings.js';
import type { SettingEffect } from '../../../http/ui-api/views.js';
import { type Outcome, retentionEffect } from './change-members.js';
import { groupsOf } from './member-settings.js';

export interface Report {
  readonly lines: readonly string[];
  readonly warnings: readonly string[];
  /** Set unless every member is as the user asked. */
  readonly error: string | undefined;
}

type Outcomes = readonly Outcome[];

export function setReport(outcomes: Outcomes, time: string): Report {
  const effects = outcomes.flatMap((outcome) => outcome.effects);
  const taken = outcomes.filter(({ problem }) => problem === undefined).length;
  const describe = ({ name, to, atStart }: SettingEffect) =>
    isClientName(name)
      ? `${name} is limited to ${to} for ${time}.`
      : `${name} is ${to} for ${time}, and then ${atStart} again.`;
  return {
    lines: [...effectLines(outcomes, describe), ...problemLines(outcomes), ...permanentLines(effects)].map((line) =>
      visibleText(line),
    ),
    warnings: [...retentionWarnings(outcomes), ...unseenWarnings(effects)].map((line) => visibleText(line)),
    error: taken === outcomes.length ? undefined : `${taken} of ${outcomes.length} members took the change`,
  };
}

export function resetReport(all: Outcomes): Report {
  // A member that cannot take changes has none to end.
  const outcomes = all.map((each) => (each.problem?.kind === 'unsupported' ? { info: each.info, effects: [] } : each));
  const describe = ({ name, to }: SettingEffect) =>
    isClientName(name) ? `the limit of ${name} is lifted.` : `${name} is ${to} again.`;
  const unchanged = groupsOf<Outcome>(outcomes, ({ effects, problem }) =>
    effects.length === 0 && problem === undefined ? 'there was no change to end.' : undefined,
  );
  const problems = problemLines(outcomes);
  return {
    lines: [...effectLines(outcomes, describe), ...unchanged.map(lineOf), ...problems].map((line) => visibleText(line)),
    warnings: [],
    error: problems.length === 0 ? undefined : 'some members may keep the change until its time is up, or they restart',
  };
}

const lineOf = ({ names, text }: { readonly names: string; readonly text: string }): string => `${names}: ${text}`;

function effectLines(outcomes: Outcomes, describe: (effect: SettingEffect) => string): string[] {
  const names = new Set(outcomes.flatMap(({ effects }) => effects.map(({ name }) => name)));
  const textOf = ({ effects }: Outcome, name: string) => effects.filter((each) => each.name === name).map(describe)[0];
  return [...names].flatMap((name) => groupsOf(outcomes, (outcome) => textOf(outcome, name)).map(lineOf));
}

const problemLines = (outcomes: Outcomes): string[] =>
  outcomes.flatMap(({ info, problem }) => {
    if (problem === undefined) return [];
    return `${info.name}: ${problem.kind === 'unknown' ? 'may or may not be changed' : 'not changed'}: ${problem.text}`;
  });

function* permanentLines(effects: readonly SettingEffect[]): Generator<string> {
  const textsOf = (isClient: boolean) => [
    ...new Set(effects.filter(({ name }) => isClientName(name) === isClient).map(({ permanent }) => permanent)),
  ];
  const [flags, rules] = [textsOf(false), textsOf(true)];
  if (flags.length > 0) yield `To make this permanent, start every member with ${flags.join(' ')}`;
  if (flags.includes('--log-level=debug')) yield 'Unlike this change, that flag also serves profiles at /debug/pprof/.';
  if (rules.length > 0) yield `To make the limit permanent, add this to the rules in every member's --quotas-file:`;
  for (const rule of rules) yield `  - ${rule}`;
}

function* retentionWarnings(outcomes: Outcomes): Generator<string> {
  const effects = outcomes.flatMap((outcome) => retentionEffect(outcome) ?? []);
  if (effects.length === 0) return;
  const missed = outcomes.filter(({ problem, info }) => problem !== undefined && !info.isLearner);
  if (missed.length > 0)
    yield `the leader's retention applies to the whole cluster, so the change has no effect while ${missed.map(({ info }) => info.name).join(' or ')} leads`;
  if (effects.some(({ endsTooSoon }) => endsTooSoon))
    yield 'the change ends before its first compaction is due. Give a longer --for, or run quoratectl compaction';
}

function unseenWarnings(effects: readonly SettingEffect[]): string[] {
  const seen = new Set(effects.filter(({ isSeen }) => isSeen !== false).map(({ name }) => name));
  return [...new Set(effects.map(({ name }) => name))]
    .filter((name) => !seen.has(name))
    .map((name) => `no member has seen ${name} lately. Compare the name with those in quoratectl top`);
}
