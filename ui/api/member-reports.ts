/** Polls a report that every member provides, such as its slow requests or its configuration. */
import type { MemberReports } from '../../src/http/ui-api/views';
import { fetchJson } from './api';
import { usePolled } from './polled';

export function useMemberReports<T>(path: 'slow' | 'configuration' | 'backups' | 'usage' | 'quotas' | 'clients') {
  const { data, error } = usePolled(() => fetchJson<MemberReports<T>>(`quorate/${path}`), path);
  return { members: data?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)), refusal: error };
}
