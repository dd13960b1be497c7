/** What the user of this page may do, and how a command reaches the cluster as that user. */
import { computed } from '@preact/signals';
import { type Connection, connectionOf } from '../components/connection';
import { canChange } from './can-change';
import { cluster, ownMember } from './cluster';

export const isRoot = computed(() => cluster.value?.access.isRoot === true);
/** Members, users, alarms and the database are for the role root. A login without a quorum changes nothing. */
export const canManage = computed(() => canChange.value && isRoot.value && cluster.value?.access.login !== 'local');

export const connection = computed<Connection>(() =>
  connectionOf(cluster.value?.access, ownMember.value?.clientUrls ?? [], location),
);
