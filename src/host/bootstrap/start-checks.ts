/** Checks before a member with data starts. They ask the other members that its data directory names. */
import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/unservable.js';
import type { RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/recorded-members.js';
import { clusterAt } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';

/** Short, because those that are lost do not answer. */
const timeoutMs = 1000;

function otherMembersOf({ identity, values }: Pick<Storage, 'identity' | 'values'>): readonly Member[] {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  return store.list().filter(({ id }) => id !== identity.memberId);
}

/** Resolves to what the member knows of its cluster, or to undefined if it does not answer. */
async function clusterSeenBy({ peerUrls }: Member, dialing: SecureDialing): Promise<RunningCluster | undefined> {
  const asked = peerUrls.map((url) => clusterAt(url, { timeoutMs, dialing }).catch(() => undefined));
  for (const found of await Promise.all(asked)) if (found?.ok) return found.value;
  return undefined;
}

/**
 * Refuses `--force-new-cluster` while other members of the cluster run. The forced member tells them that they have been
 * removed, so they would stop, and with them a cluster that may have worked. A Go etcd does not look.
 */
export async function refuseIfOthersRun(storage: Storage, dialing: SecureDialing): Promise<void> {
  const others = otherMembersOf(storage);
  const seen = await Promise.all(others.map((member) => clusterSeenBy(member, dialing)));
  const running = others.filter((_, i) => seen[i]?.id === storage.identity.clusterId);
  const names = running.map(({ name, peerUrls }) => `${name} (${peerUrls.join(', ')})`);
  if (names.length === 0) return;
  throw new Unservable(
    `--force-new-cluster would remove members that still run: ${names.join(', ')}`,
    'start without the flag if more than half of the members run; otherwise, stop those first, and never start them on their old data again',
  );
}

/** The others may be starting, too. If all were restored, they wait for each other, so this must be short. */
const waitMs = 3000;
const pauseMs = 200;

/**
 * Refuses to start a member on a backup from which the others began, too, if it has run with them since. It would have
 * forgotten what it acknowledged, and could elect a leader that lacks it: acknowledged writes would be lost.
 */
export async function refuseSecondRestore(storage: Storage, dialing: SecureDialing): Promise<void> {
  const { clusterId, memberId } = storage.identity;
  const until = performance.now() + waitMs;
  const hasRunWith = async (other: Member): Promise<boolean> => {
    for (;;) {
      const cluster = await clusterSeenBy(other, dialing);
      if (cluster !== undefined) {
        const own = cluster.members.find(({ id }) => id === memberId);
        // A member tells the others its client URLs as soon as it runs.
        return cluster.id === clusterId && own !== undefined && own.clientUrls.length > 0;
      }
      if (performance.now() > until) return false;
      await sleep(pauseMs);
    }
  };
  const answers = await Promise.all(otherMembersOf(storage).map(hasRunWith));
  if (!answers.includes(true)) return;
  const id = idToHex(memberId);
  throw new Unservable(
    `member ${id} has run in this cluster since the backup was restored, and would have forgotten what it acknowledged`,
    `on another member: quoratectl member remove ${id}, then quoratectl member add; start this one on an empty directory with --initial-cluster-state=existing`,
  );
}
