/** What all members tell about themselves, to those who may know it. It is asked for again while the page is open. */
import type { Told } from '../../src/http/ui-api/views';
import { ask } from './api';
import { usePolled } from './polled';

export function useTold<T>(path: 'slow' | 'configuration') {
  const { found, refusal } = usePolled(() => ask<Told<T>>(`quorate/${path}`), path);
  return { members: found?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)), refusal };
}
