/** Who is logged in, and how the page looks. The token leaves this page only in the header of its own requests. */
import { effect, signal } from '@preact/signals';
import { language } from './texts';

/** Storage may be forbidden, for example in a private window. The page then forgets. */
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
      // Then it lasts as long as the page.
    }
  });
  return value;
}

// Another tab must log in by itself, and a closed one has forgotten the token.
export const token = storedSignal(() => sessionStorage, 'quorate.token');
export const user = storedSignal(() => sessionStorage, 'quorate.user');
/** True when the cluster wants to know who this is. */
export const mustLogIn = signal(false);

/** Somebody wants another login, although the present one works. */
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

/** What this user has seen must not stay in the page. */
export function logOut(): void {
  token.value = '';
  user.value = '';
  location.reload();
}

/** Whether single letters are shortcuts. Some ways to speak or type to a browser press them by mistake. */
const letters = storedSignal(() => localStorage, 'quorate.letters');
export const areLettersOn = (): boolean => letters.value !== 'off';
export function turnLetters(isOn: boolean): void {
  letters.value = isOn ? '' : 'off';
}
