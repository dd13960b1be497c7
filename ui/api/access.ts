/** The current user's permissions, and the connection flags for displayed commands. */
import { computed } from '@preact/signals';
import { type Connection, connectionOf, isLocal, isOnThisMachine } from '../components/connection';
import { canChange, isOnLearner } from './can-change';
import { cluster, ownMember } from './cluster';
import { respondingVoters } from './membership';

export const isRoot = computed(() => cluster.value?.access.isRoot === true);
/**
 * Whether the user can manage members, users, alarms and the database. That requires root, and a login confirmed by a
 * quorum.
 */
export const canManage = computed(() => canChange.value && isRoot.value && cluster.value?.access.login !== 'local');

/** A learner rejects most commands, so those on its pages go to a voter. */
export const connection = computed<Connection>(() => {
  const { access, members = [] } = cluster.value ?? {};
  const own = connectionOf(access, ownMember.value?.clientUrls ?? [], location);
  if (!isOnLearner.value) return own;
  const urls = members.flatMap(({ clientUrls }) => clientUrls);
  const isBeside = isOnThisMachine(urls, location.origin);
  const ofVoters = respondingVoters(members).flatMap(({ clientUrls }) => clientUrls);
  const url = ofVoters.find((each) => isBeside || !isLocal(each)) ?? 'URL';
  return { ...own, endpoints: url, ...(url.startsWith('https:') && { cacert: 'ca.crt' }) };
});
