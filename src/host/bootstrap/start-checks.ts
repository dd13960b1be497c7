/** Startup checks for a member with data. They query the peers listed in its data directory. */

import { setTimeout as sleep } from 'node:timers/promises';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { hasRun, sharesUrl } from '../../cluster/first-start.js';
import type { RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { quorumOf } from '../../cluster/readiness.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { fetchCluster } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';

/** The peer request timeout. Short, as lost members never respond, but above the 2 s of intercontinental TLS. */
const timeoutMs = 3500;

function otherMembersOf({ identity, values }: Pick<Storage, 'identity' | 'values'>): readonly Member[] {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  return store.list().filter(({ id }) => id !== identity.memberId);
}

/** Fetches a member's view of its cluster. Resolves to undefined if it does not respond. */
export async function clusterSeenBy({ peerUrls }: Member, dialing: SecureDialing): Promise<RunningCluster | undefined> {
  const requests = peerUrls.map((url) => fetchCluster(url, { timeoutMs, dialing }).catch(() => undefined));
  for (const found of await Promise.all(requests)) if (found?.ok) return found.value;
  return undefined;
}

/**
 * Rejects `--force-new-cluster` while other members of the cluster run. The forced member would tell them that they
 * have been removed, which would stop a cluster that may be healthy. etcd does not check this.
 */
export async function requireOthersStopped(storage: Storage, dialing: SecureDialing): Promise<void> {
  const others = otherMembersOf(storage);
  const views = await Promise.all(others.map((member) => clusterSeenBy(member, dialing)));
  const running = others.filter((_, i) => views[i]?.id === storage.identity.clusterId);
  const names = running.map(({ name, peerUrls }) => `${name} (${peerUrls.join(', ')})`);
  if (names.length === 0) return;
  throw new Unservable(
    `--force-new-cluster would remove members that are still running: ${names.join(', ')}`,
    'start without the flag if a majority of members is running; otherwise, stop the running members first, and never start them on their old data again; to run a copy beside them, use `quorateutl snapshot save --data-dir` and restore that snapshot',
  );
}

/** How long to wait for peers that may be starting. It is short, because restored members all wait for each other. */
const waitMs = 3000;
const pauseMs = 200;

/**
 * Rejects the first start of a restored member whose cluster is still running without it. `configured` are the members
 * that its flags name, which the restore may have left out.
 */
export async function rejectLoneRestore(
  storage: Storage,
  dialing: SecureDialing,
  configured: { readonly members: readonly Member[]; readonly ownUrls: readonly string[] },
): Promise<void> {
  const { clusterId, memberId } = storage.identity;
  const isOwn = ({ peerUrls }: Member) => peerUrls.some((url) => configured.ownUrls.includes(url));
  const restored = otherMembersOf(storage);
  const omitted = configured.members.filter((each) => !isOwn(each) && !restored.some((one) => sharesUrl(one, each)));
  const deadlineMs = performance.now() + waitMs;
  const pollUntilDeadline = async (other: Member) => {
    for (; ; await sleep(pauseMs)) {
      const cluster = await clusterSeenBy(other, dialing);
      if (cluster !== undefined || performance.now() > deadlineMs) return cluster;
    }
  };
  const views = await Promise.all([
    ...restored.map(pollUntilDeadline),
    ...omitted.map((each) => clusterSeenBy(each, dialing)),
  ]);
  for (const { id, members } of views.filter((cluster) => cluster !== undefined)) {
    const own = members.find((member) => (id === clusterId ? member.id === memberId : isOwn(member)));
    if (own === undefined && !members.some((member) => restored.some((one) => sharesUrl(one, member)))) continue;
    const others = members.filter((member) => member !== own).flatMap(({ clientUrls }) => clientUrls);
    const ctl = shellCommand('quoratectl', { endpoints: others.join() || 'URL' });
    const removeStep = own === undefined ? '' : `${shellCommand(`${ctl} member remove`, idToHex(own.id))}, then `;
    const advice = `on another member: ${removeStep}${ctl} member add; start this one on an empty directory with --initial-cluster-state=existing`;
    // The peers were restored from the same backup. Restored a second time, this member could help elect a leader that
    // lacks entries it has acknowledged.
    if (id === clusterId && own !== undefined && hasRun(own))
      throw new Unservable(
        `member ${idToHex(own.id)} has run in this cluster since the backup was restored, so starting it from the backup again would lose writes that it acknowledged`,
        advice,
      );
    // A minority that was left running must not keep the restored members from starting.
    const running = views.filter((cluster) => cluster?.id === id).length;
    if (id !== clusterId && running >= quorumOf(members.filter(({ isLearner }) => !isLearner).length))
      throw new Unservable(
        `this member was restored from a backup, but the other members still run as cluster ${idToHex(id)} with their own data`,
        `to go back to the backup, stop and restore all members. To keep their data, ${advice}`,
      );
  }
}
