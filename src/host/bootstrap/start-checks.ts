/** Startup checks for a member with data. They query the peers listed in its data directory. */

import { Unservable } from '../../base/storage/unservable.js';
import type { RunningCluster } from '../../cluster/joining.js';
import type { Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { fetchCluster } from '../../net/running-cluster.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { displace } from './displacement.js';
import { type EarlyPorts, listOfOther, serveAsStarting } from './peer-states.js';
import type { RecordFile } from './record-file.js';

/** The peer request timeout. Short, as lost members never respond, but above the 2 s of intercontinental TLS. */
export const peerTimeoutMs = 3500;

export function storedMembersOf({ values }: Pick<Storage, 'values'>): readonly Member[] {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  return store.list();
}

/** Fetches a member's view of its cluster. Resolves to undefined if it does not respond. */
export async function clusterSeenBy({ peerUrls }: Member, dialing: SecureDialing): Promise<RunningCluster | undefined> {
  const requests = peerUrls.map((url) =>
    fetchCluster(url, { timeoutMs: peerTimeoutMs, dialing }).catch(() => undefined),
  );
  for (const found of await Promise.all(requests)) if (found?.ok) return found.value;
  return undefined;
}

interface OthersStoppedDeps {
  readonly ports: EarlyPorts;
  readonly dialing: SecureDialing;
  readonly displacedRecord: RecordFile | undefined;
}

/**
 * Rejects `--force-new-cluster` while other members of the cluster run. The forced member would tell them that they
 * have been removed, which would stop a cluster that may be healthy. etcd does not check this.
 */
export async function requireOthersStopped(storage: Storage, deps: OthersStoppedDeps): Promise<void> {
  const { identity } = storage;
  const { ports, dialing, displacedRecord } = deps;
  const others = storedMembersOf(storage).filter(({ id }) => id !== identity.memberId);
  // If several members have the flag and start together, each must find the others.
  if (others.length > 0) serveAsStarting(ports, identity);
  const http = { timeoutMs: peerTimeoutMs, dialing };
  const lists = await Promise.all(others.map((peer) => listOfOther(peer, identity, http)));
  // If another member has forced first, this one must not bring the old cluster back, with or without the flag.
  const isOmittedBy = (list: readonly Member[] = []) =>
    list.length > 0 && !list.some(({ id }) => id === identity.memberId);
  const rebuilder = others.find((_, i) => isOmittedBy(lists[i]));
  if (rebuilder !== undefined)
    throw displace(displacedRecord, `${rebuilder.name} already runs this cluster without this member`);
  const running = others.filter((_, i) => lists[i] !== undefined);
  const names = running.map(({ name, peerUrls }) => `${name} (${peerUrls.join(', ')})`);
  if (names.length === 0) return;
  throw new Unservable(
    `--force-new-cluster would remove members that are still running: ${names.join(', ')}`,
    'start without the flag if a majority of members is running; otherwise, stop the running members first, and never start them on their old data again; to run a copy beside them, use `quorateutl snapshot save --data-dir` and restore that snapshot',
  );
}
