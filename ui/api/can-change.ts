import { signal } from '@preact/signals';
import { fetchJson } from './api';

/** Whether the dashboard offers changes (`--ui=on`). It stays read-only until the member confirms this. */
export const canChange = signal(false);
void fetchJson<{ canChange: boolean }>('ui/settings.json').then(
  (settings) => {
    canChange.value = settings.canChange;
  },
  () => undefined,
);
