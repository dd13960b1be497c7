import { signal } from '@preact/signals';
import { fetchJson } from './api';

/** Whether the dashboard offers changes (`--ui=on`). It stays read-only until the member confirms this. */
export const canChange = signal(false);
/** True once the member has said that it offers none. */
export const isReadOnly = signal(false);
void fetchJson<{ canChange: boolean }>('ui/settings.json').then(
  (settings) => {
    canChange.value = settings.canChange;
    isReadOnly.value = !settings.canChange;
  },
  () => undefined,
);
