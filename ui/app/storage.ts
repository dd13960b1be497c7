import { effect, signal } from '@preact/signals';

/** Reads browser storage, which is empty if it is blocked, as in some private windows. */
export function stored(storage: () => Storage, name: string): string {
  try {
    return storage().getItem(name) ?? '';
  } catch {
    return '';
  }
}

/** A signal that persists in browser storage. */
export function storedSignal(storage: () => Storage, name: string) {
  const value = signal(stored(storage, name));
  effect(() => {
    const text = value.value;
    try {
      if (text === '') storage().removeItem(name);
      else storage().setItem(name, text);
    } catch {
      // Without storage, the value lasts until the page is reloaded.
    }
  });
  return value;
}

/** Like `storedSignal`, for a value that all tabs share. */
export function sharedSignal(name: string) {
  const value = storedSignal(() => localStorage, name);
  addEventListener('storage', ({ key, newValue }) => {
    if (key === name) value.value = newValue ?? '';
  });
  return value;
}
