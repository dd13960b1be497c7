/**
 * The format of the rows in `advice/`.
 *
 * Names in braces are filled with the finding's values. A name that ends in `Bytes` is shown as a size, and one that ends in
 * `Seconds` as a duration. A command that contains a name or a URL is built by `shellCommand` and passed as a value.
 * Other numbers get thousands separators, so revisions and entry counts are passed as strings.
 */
export type Values = Readonly<Record<string, string | number>>;

/** A case in which a row's usual words would be wrong. `withoutQuorum` applies by itself while there is none. */
export type Variant = 'withoutQuorum' | 'undecided' | 'receivingSnapshot' | 'oneWrite';

export interface Advice<Text extends string = string> {
  readonly title: Text;
  /** The impact on clients. */
  readonly text?: Text;
  /** Further sentences, each omitted like a step if it does not hold. */
  readonly more?: readonly { readonly text: Text; readonly needs: string }[];
  /** What to do. `needs` names one of the finding's values, and the step is omitted if that value is 0. */
  readonly steps: readonly { readonly text?: Text; readonly command?: string; readonly needs?: string }[];
  readonly variants?: { readonly [Each in Variant]?: Partial<Advice<Text>> };
}

/** Omits the sentences or steps whose condition does not hold. */
export const applicable = <Part extends { readonly needs?: string }>(parts: readonly Part[], values: Values): Part[] =>
  parts.filter(({ needs }) => needs === undefined || values[needs] !== 0);

export const stepsOf = <Text extends string>({ steps }: Advice<Text>, values: Values): Advice<Text>['steps'] =>
  applicable(steps, values);

/** How a program formats numbers. */
export interface Units {
  size(bytes: number): string;
  duration(seconds: number): string;
}

export function formatValues(values: Values, units: Units): Values {
  const format = (name: string, value: number) => {
    if (name.endsWith('Bytes')) return units.size(value);
    return name.endsWith('Seconds') ? units.duration(value) : Math.round(value).toLocaleString('en-US');
  };
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [name, typeof value === 'number' ? format(name, value) : value]),
  );
}

export const fillTemplate = (template: string, values: Values): string =>
  template.replace(/\{(\w+)\}/g, (all, name: string) => String(values[name] ?? all));

/** Rounds a duration to the largest unit that is still precise enough. */
export function durationParts(seconds: number): readonly [count: number, unit: 's' | 'min' | 'h' | 'days'] {
  if (seconds < 90) return [Math.max(0, Math.round(seconds)), 's'];
  if (seconds < 5400) return [Math.round(seconds / 60), 'min'];
  return seconds < 129_600 ? [Math.round(seconds / 3600), 'h'] : [Math.round(seconds / 86_400), 'days'];
}
