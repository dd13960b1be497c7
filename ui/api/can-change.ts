import { signal } from '@preact/signals';
import { fetchJson } from './api';

/** Whether this member's page may offer to change anything (`--ui=on`). A member that does not tell lets it only show. */
export const canChange = signal(false);
void fetchJson<{ canChange: boolean }>('ui/settings.json').then(
  (settings) => {
    canChange.value = settings.canChange;
  },
  () => undefined,
);
