/** The other members that a data directory names. Asked before this member starts, they tell whether they run. */

import type { RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/recorded-members.js';
import { clusterAt } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';

/** Short, because those that are lost do not answer. */
const timeoutMs = 1000;

export function neighboursOf({ identity, values }: Pick<Storage, 'identity' | 'values'>): readonly Member[] {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  return store.list().filter(({ id }) => id !== identity.memberId);
}

/** Resolves to what the member knows of its cluster, or to undefined if it does not answer. */
export async function clusterSeenBy({ peerUrls }: Member, dialing: SecureDialing): Promise<RunningCluster | undefined> {
  const asked = peerUrls.map((url) => clusterAt(url, { timeoutMs, dialing }).catch(() => undefined));
  for (const found of await Promise.all(asked)) if (found?.ok) return found.value;
  return undefined;
}
