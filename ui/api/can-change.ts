/** Whether the dashboard offers changes (`--ui=on`). A restart of the member can change that. */
import { computed, signal } from '@preact/signals';

export const offersChanges = signal<boolean | undefined>(undefined);
/** Whether this page's member is a learner and no read replica. It then serves only its status and stale reads. */
export const isOnLearner = signal(false);
/** False until the member has confirmed it. */
export const canChange = computed(() => offersChanges.value === true && !isOnLearner.value);
/** True once the member has said that it offers none, unless `--ui=on` would not help. */
export const isReadOnly = computed(() => offersChanges.value === false && !isOnLearner.value);

const reads =
  /\/(range|watch|timetolive|leases|list|get|status|hashkv|snapshot|writes|covering|revision-at|authenticate(-locally)?)$/;

/** Whether a request may change the cluster. A method that is not known to read counts as a change. */
export function isChange(path: string, body: unknown): boolean {
  if (!path.startsWith('v3/') || reads.test(path)) return false;
  const { action, compare, success } = (body ?? {}) as { action?: unknown; compare?: unknown[]; success?: unknown };
  // Without comparisons, the failure branch never runs. Dry runs use it to have a write authorized.
  if (path === 'v3/kv/txn')
    return /"request_?(put|delete_?range)":/i.test(JSON.stringify(compare?.length ? body : [success]));
  return !/^v3\/maintenance\/(alarm|downgrade)$/.test(path) || Boolean(action);
}
