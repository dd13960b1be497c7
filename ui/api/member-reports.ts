/** What all members tell about themselves, to those who may know it. It is asked for again while the page is open. */
import type { MemberReports } from '../../src/http/ui-api/views';
import { fetchJson } from './api';
import { usePolled } from './polled';

export function useMemberReports<T>(path: 'slow' | 'configuration') {
  const { data, error } = usePolled(() => fetchJson<MemberReports<T>>(`quorate/${path}`), path);
  return { members: data?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)), refusal: error };
}
