/** Says what a flag expects, because Go's errors say only "parse error" or "invalid syntax". */

export type ValueKind = 'integer' | 'boolean' | 'duration';

const expected: Readonly<Record<ValueKind, string>> = {
  integer: 'expected a whole number in range, without a unit',
  boolean: 'expected true or false',
  duration: 'expected a duration with a unit, such as 500ms, 5s or 1h30m',
};

/** No-break and zero-width spaces, which come with text that was copied from a web page. */
const hiddenSpace = /[\u00a0\u2000-\u200d\u202f\u2060\u3000\ufeff]/;

export function hiddenSpaceHint(text: string): string | undefined {
  const code = hiddenSpace.exec(text)?.[0].charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return code && `it contains U+${code}, which only looks like a space: retype it`;
}

/** Returns a hint for `text`, the rejected value of the flag `name`. */
export function valueHint(kind: ValueKind, name: string, text: string): string {
  const [, amount, unit = '', binary] = /^(\d+(?:\.\d+)?) ?([kmgt])(i?)b?$/i.exec(text) ?? [];
  if (kind !== 'integer' || amount === undefined || !/bytes$|map-size$/.test(name))
    return hiddenSpaceHint(text) ?? expected[kind];
  const bytes = Number(amount) * (binary ? 1024 : 1000) ** (1 + 'kmgt'.indexOf(unit.toLowerCase()));
  // Rounding down could give 0, which turns such a flag off.
  if (name.endsWith('megabytes'))
    return `expected a whole number of megabytes without a unit, such as ${Math.ceil(bytes / 1e6)}`;
  return `expected a number of bytes without a unit: ${text} is ${Math.round(bytes)}`;
}
