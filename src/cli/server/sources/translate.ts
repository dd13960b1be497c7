/** Translates the options of older etcd versions to current ones, using the table in `old-options.ts`. */
import { redactValue } from '../../../base/text/redact.js';
import { type FeatureName, featureEnabled, namedGates } from '../feature-gates.js';
import { oldValues } from '../options/old-options.js';
import { anyOption, environmentName, environmentPrefixOf, type OptionName } from '../options.js';
import type { Note } from '../validation/note.js';
import type { GivenOptions, OldSetting } from './given-options.js';

export type Translation = {
  /** The old setting, as it was written. */
  readonly given: string;
} & ({ readonly use: string } | { readonly ignoredBecause: string });

export type Translated = { readonly translations: readonly Translation[]; readonly errors: readonly string[] };
type Step = Translation | { readonly error: string };

/** Updates `given` with the current equivalents of its old options. */
export function translate(given: GivenOptions): Translated {
  const steps = [...given.old.flatMap((setting) => apply(setting, given) ?? []), ...dropOldValues(given)];
  return {
    translations: steps.flatMap((step) => ('error' in step ? [] : [step])),
    errors: steps.flatMap((step) => ('error' in step ? [step.error] : [])),
  };
}

/** Returns a single warning that lists all old options, if any were used. */
export function oldOptionsWarning(translations: readonly Translation[]): readonly Note[] {
  if (translations.length === 0) return [];
  const list = (texts: readonly string[]) => texts.join('; ') || undefined;
  const fields = {
    renamed: list(translations.flatMap((each) => ('use' in each ? `${each.given} is now ${each.use}` : []))),
    ignored: list(
      translations.flatMap((each) => ('use' in each ? [] : `${each.given} has no effect (${each.ignoredBecause})`)),
    ),
  };
  return [{ level: 'warn', msg: 'accepted options of an older etcd', fields }];
}

function apply(setting: OldSetting, given: GivenOptions): Step | undefined {
  const { meaning } = setting.option;
  switch (meaning.kind) {
    case 'option':
      return setOption(setting, meaning.name, meaning.convert(setting.value), given);
    case 'gate':
      return setGate(setting, meaning.name, given);
    case 'none': {
      const error = meaning.validate?.(setting.value, given.config);
      if (error === undefined) return { given: oldText(setting), ignoredBecause: meaning.reason };
      return { error: `${oldText(setting)} is not supported: ${error}` };
    }
  }
}

function setOption(setting: OldSetting, name: OptionName, value: unknown, given: GivenOptions): Step | undefined {
  if (value === undefined) return { given: oldText(setting), ignoredBecause: 'it is the old default' };
  const { type } = anyOption(name);
  const [oldValue, current] = [type.print(value), type.print(given.config[name])];
  if (given.has(name) && oldValue !== current) return conflict(setting, currentText(name, current, given));
  if (!given.has(name)) given.set(name, value, setting.origin);
  // The option is now flag-only, so there is no file key to suggest.
  if (anyOption(name).fileKey === undefined) return undefined;
  return { given: oldText(setting), use: settingText(name, oldValue, setting.origin) };
}

/** Like a gate that is named in `--feature-gates`, an old option overrides `AllAlpha` and `AllBeta`. */
function setGate(setting: OldSetting, name: FeatureName, given: GivenOptions): Step {
  const on = setting.value === true;
  const gates = given.config.featureGates;
  const isNamed = given.textsOf('featureGates').some((text) => namedGates(text).includes(name));
  if (isNamed && featureEnabled(gates, name) !== on)
    return conflict(setting, currentText('featureGates', `${name}=${!on}`, given));
  given.set('featureGates', { ...gates, [name]: on }, given.origins.get('featureGates') ?? setting.origin);
  return { given: oldText(setting), use: settingText('featureGates', `${name}=${on}`, setting.origin) };
}

function dropOldValues(given: GivenOptions): readonly Translation[] {
  return oldValues.flatMap(({ name, value, reason, isIgnored }) => {
    if (given.config[name] !== value || isIgnored?.(given.config) === false) return [];
    const text = currentText(name, value, given);
    given.unset(name);
    return [{ given: text, ignoredBecause: reason }];
  });
}

const conflict = (setting: OldSetting, other: string): Step => ({
  error: `${oldText(setting)} conflicts with ${other}: the first is an old name for the same setting, so remove one of them`,
});

function oldText({ option, value, origin, key }: OldSetting): string {
  const text = redactValue(option.flag ?? '', option.type.print(value));
  return key === undefined ? `${origin}=${text}` : `${key}: ${text}`;
}

const currentText = (name: OptionName, text: string, given: GivenOptions): string =>
  settingText(name, text, given.origins.get(name) ?? '--');

/** Formats a setting in the syntax of its origin: as a flag, a variable or a file key. */
function settingText(name: OptionName, text: string, origin: string): string {
  const { flag, fileKey = flag } = anyOption(name);
  const value = redactValue(flag, text);
  if (origin.startsWith('--')) return `--${flag}=${value}`;
  const prefix = /^\w+$/.test(origin) ? environmentPrefixOf(origin) : undefined;
  return prefix === undefined ? `${fileKey}: ${value}` : `${environmentName(flag, prefix)}=${value}`;
}
