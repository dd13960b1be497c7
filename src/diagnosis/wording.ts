/** Formats a finding as text, for `doctor`, `top` and the dashboard alike. */
import { advice, postponedText } from './advice.js';
import type { Finding } from './finding.js';
import { type Advice, applicable, fillTemplate, formatValues, stepsOf, type Units, type Values } from './template.js';

type TextsIn<T> = T extends readonly (infer Step)[]
  ? TextsIn<Step>
  : {
      [Key in keyof T]: Key extends 'title' | 'text' ? T[Key] : Key extends 'steps' | 'more' ? TextsIn<T[Key]> : never;
    }[keyof T];
type Row = (typeof advice)[keyof typeof advice];
type VariantsOf<T> = T extends { readonly variants: infer Variants } ? Variants[keyof Variants] : never;
/** Every sentence of a finding. The dashboard must have a translation for each. */
export type Template = TextsIn<Row | VariantsOf<Row>> | typeof postponedText;

export interface Style extends Units {
  /** Fills in a template, after translating it if need be. */
  say(template: Template, values: Values): string;
}

export interface Wording {
  readonly title: string;
  /** The impact on clients. It may be empty. */
  readonly text: string;
  readonly steps: readonly { readonly text: string; readonly command?: string }[];
}

export function wordingOf(finding: Finding, style: Style): Wording {
  const { kind, values, variant, lacksQuorum, stepValues: subjects = [values] } = finding;
  const row: Advice<Template> = advice[kind];
  const template = { ...row, ...(variant && row.variants?.[variant]), ...(lacksQuorum && row.variants?.withoutQuorum) };
  const format = (text: Template | undefined, args: Values) =>
    text === undefined ? '' : style.say(text, formatValues(args, style)).trimEnd();
  const steps = subjects.flatMap((subject) =>
    stepsOf(template, subject).map(({ text, command }) => ({
      text: format(text, subject),
      ...(command !== undefined && { command: fillTemplate(command, formatValues(subject, style)) }),
    })),
  );
  const blockedAt = steps.findIndex(({ command = '' }) => needsQuorum.test(command));
  const sentences = [template.text, ...applicable(template.more ?? [], values).map(({ text }) => text)];
  const postponed = { text: format(postponedText, {}) };
  return {
    title: format(template.title, values),
    text: sentences
      .map((text) => format(text, values))
      .join(' ')
      .trim(),
    steps: lacksQuorum && blockedAt >= 0 ? [...steps.slice(0, blockedAt), postponed] : steps,
  };
}

const needsQuorum =
  /^quoratectl (member (add|remove|update|promote)|alarm disarm|compaction|del|put|lease revoke|user add|auth enable|downgrade|migrate finalize)\b/;
