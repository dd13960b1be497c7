/** The theme, the language and the shortcuts. They belong to the browser, and outlast a login. */
import { effect, signal } from '@preact/signals';
import { storedSignal } from './storage';
import { language } from './texts';

const theme = storedSignal(() => localStorage, 'quorate.theme');
const systemIsLight = matchMedia('(prefers-color-scheme: light)');
export const isLight = signal(false);
const decide = () => {
  isLight.value = theme.value === '' ? systemIsLight.matches : theme.value === 'light';
};
effect(decide);
systemIsLight.addEventListener('change', decide);
effect(() => {
  document.documentElement.dataset.theme = isLight.value ? 'light' : 'dark';
});

export function changeTheme(): void {
  theme.value = isLight.value ? 'dark' : 'light';
}

const storedLanguage = storedSignal(() => localStorage, 'quorate.language');
language.value = storedLanguage.value || (navigator.language.startsWith('zh') ? 'zh' : 'en');
effect(() => {
  storedLanguage.value = language.value;
  document.documentElement.lang = language.value;
});

/** Whether single-key shortcuts are enabled. Speech input and other assistive tools can trigger them by accident. */
const letters = storedSignal(() => localStorage, 'quorate.letters');
export const areShortcutsOn = (): boolean => letters.value !== 'off';
export function toggleShortcuts(isOn: boolean): void {
  letters.value = isOn ? '' : 'off';
}
