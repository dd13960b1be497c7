/** Translates texts and fills in their placeholders. */
import { signal } from '@preact/signals';
import { filled } from '../../src/diagnosis/advice';
import { chinese } from './chinese';

/** The display language. `session.ts` initializes it and persists the user's choice. */
export const language = signal('en');

export type Text = keyof typeof chinese;

export function t(text: Text, values: Readonly<Record<string, string | number>> = {}): string {
  const shown: string = language.value === 'zh' ? chinese[text] : inNumber(text, values.n);
  return filled(shown, values);
}

/** Uses the singular if `n` is 1: "1 key", "2 keys". */
const inNumber = (text: string, n: unknown): string =>
  String(n) === '1' ? text.replace(/^(\{n\} \w+)s$/, '$1') : text;
