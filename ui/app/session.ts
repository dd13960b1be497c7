/**
 * The current login and display preferences. The token is only ever sent in the headers of the dashboard's own
 * requests.
 */
import { effect, signal } from '@preact/signals';
import { language } from './texts';

/** A signal that persists in browser storage, unless storage is blocked, as in some private windows. */
function storedSignal(storage: () => Storage, name: string) {
  const read = () => {
    try {
      return storage().getItem(name) ?? '';
    } catch {
      return '';
    }
  };
  const value = signal(read());
  effect(() => {
    try {
      if (value.value === '') storage().removeItem(name);
      else storage().setItem(name, value.value);
    } catch {
      // Without storage, the value lasts until the page is reloaded.
    }
  });
  return value;
}

// The token is stored per tab, and is discarded when the tab closes.
export const token = storedSignal(() => sessionStorage, 'quorate.token');
export const user = storedSignal(() => sessionStorage, 'quorate.user');
/** True if the cluster requires a login. */
export const mustLogIn = signal(false);

/** True if the user has asked to log in again while the current login is still valid. */
export const wantsLogin = signal(false);
export function askForLogin(): void {
  wantsLogin.value = true;
}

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

/** Logs out, and reloads to clear the user's data. */
export function logOut(): void {
  token.value = '';
  user.value = '';
  location.reload();
}

/** Whether single-key shortcuts are enabled. Speech input and other assistive tools can trigger them by accident. */
const letters = storedSignal(() => localStorage, 'quorate.letters');
export const areShortcutsOn = (): boolean => letters.value !== 'off';
export function toggleShortcuts(isOn: boolean): void {
  letters.value = isOn ? '' : 'off';
}
