/** Global keyboard shortcuts. Single-key shortcuts are ignored while the user types. */
import { overlay } from './command-palette';
import { pages } from './pages';
import { areShortcutsOn, changeTheme } from './preferences';
import { returnTo } from './route';

/** The timeout for the second key of a `g` shortcut. */
const letterMs = 1500;
let goingSinceMs = Number.NEGATIVE_INFINITY;

export function onKeyDown(event: KeyboardEvent): void {
  if ((event.ctrlKey || event.metaKey) && event.key.toLowerCase() === 'k') {
    if (document.querySelector('dialog[open]') === null) overlay.value = 'find';
    return event.preventDefault();
  }
  const { target } = event;
  const isTyping = target instanceof HTMLElement && target.matches('input, textarea, select');
  if (
    isTyping ||
    !areShortcutsOn() ||
    document.querySelector('dialog[open]') !== null ||
    event.ctrlKey ||
    event.metaKey ||
    event.altKey
  )
    return;
  const page = pages.find(({ letter }) => letter === event.key);
  if (page !== undefined && event.timeStamp - goingSinceMs < letterMs) returnTo(page.id);
  else if (event.key === '?') overlay.value = 'shortcuts';
  else if (event.key === 'D') changeTheme();
  else if (event.key === '/') {
    document.querySelector<HTMLInputElement>('main input[type=search]')?.focus();
    event.preventDefault();
  }
  goingSinceMs = event.key === 'g' ? event.timeStamp : Number.NEGATIVE_INFINITY;
}
