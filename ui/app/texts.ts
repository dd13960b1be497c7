/** Translates texts and fills in their placeholders. */
import { signal } from '@preact/signals';
import { fillTemplate } from '../../src/diagnosis/template';
import type { chinese } from './chinese';

/** The display language. `preferences.ts` initializes it and persists the user's choice. */
export const language = signal('en');

export type Text = keyof typeof chinese;

const translations = signal<typeof chinese | undefined>(undefined);

/** Most visits need no translations, so they are not part of the first load. Until they arrive, texts are in English. */
export async function loadTranslations(): Promise<void> {
  if (language.value === 'zh') translations.value = (await import('./chinese').catch(() => undefined))?.chinese;
}

export function t(text: Text, values: Readonly<Record<string, string | number>> = {}): string {
  const translated = language.value === 'zh' ? translations.value?.[text] : undefined;
  return fillTemplate(translated ?? inNumber(text, values.n), values);
}

/** Uses the singular if `n` is 1: "1 key", "2 keys". */
const inNumber = (text: string, n: unknown): string =>
  String(n) === '1' ? text.replace(/^(\{n\} \w+)s$/, '$1') : text;
