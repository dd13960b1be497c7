/** The current user's permissions, and the connection flags for displayed commands. */
import { computed } from '@preact/signals';
import { type Connection, connectionOf } from '../components/connection';
import { canChange } from './can-change';
import { cluster, ownMember } from './cluster';

export const isRoot = computed(() => cluster.value?.access.isRoot === true);
/**
 * Whether the user can manage members, users, alarms and the database. That requires root, and a login confirmed by a
 * quorum.
 */
export const canManage = computed(() => canChange.value && isRoot.value && cluster.value?.access.login !== 'local');

export const connection = computed<Connection>(() =>
  connectionOf(cluster.value?.access, ownMember.value?.clientUrls ?? [], location),
);
