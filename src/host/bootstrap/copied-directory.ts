/**
 * Tells a data directory that was copied from another member from that of a member which has moved. A server on a copy
 * has the original's ID. Its acknowledgements would count as the original's, which does not have those writes.
 *
 * Neither the name nor a silent original proves a move: a clone keeps its name, and the original is stopped while it is
 * copied. Only the member list does, because it has one address for each ID.
 */

import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { hasRun, sharesUrl } from '../../cluster/first-start.js';
import type { RunningCluster } from '../../cluster/joining.js';
import { hasStalePeerUrls, type Member } from '../../cluster/member.js';
import type { Storage } from '../../disk/storage.js';
import { storedMembersOf } from './start-checks.js';

export interface ConfiguredMember {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  /** `--force-new-cluster`, which is often run on a copy. */
  readonly isForced?: boolean;
}

export interface CopyCheckDeps {
  readonly log: Logger;
  /** Fetches a member's view of its cluster. Resolves to undefined if it does not respond. */
  clusterSeenBy(member: Member): Promise<RunningCluster | undefined>;
  /** Whether a request to one of the member's peer URLs arrives at this process. */
  leadsHere(member: Member): Promise<boolean>;
  /** Like `clusterSeenBy`, for this member's own URLs. Resolves to undefined if they lead to this process. */
  clusterAtOwnUrls?(member: Member): Promise<RunningCluster | undefined>;
}

/** Rejects a directory whose member is listed at another address, unless there is no peer that could be misled. */
export async function rejectCopied(
  storage: Pick<Storage, 'identity' | 'values'>,
  configured: ConfiguredMember,
  { log, clusterSeenBy, leadsHere, clusterAtOwnUrls }: CopyCheckDeps,
): Promise<void> {
  const { memberId, clusterId } = storage.identity;
  const { advertisePeerUrls, isForced } = configured;
  const members = storedMembersOf(storage);
  const owner = members.find(({ id }) => id === memberId);
  const isAdvertised = (member: Member) => sharesUrl(member, { peerUrls: advertisePeerUrls });
  if (owner === undefined) return;
  if (isForced) return warnOfStaleUrls(owner, advertisePeerUrls, log);
  const others = members.filter((member) => member !== owner);
  const belongsTo = `this data directory belongs to member ${idToHex(memberId)} (${owner.name}, ${owner.peerUrls.join(', ')})`;
  if (isAdvertised(owner)) {
    // A cloned machine has all the flags of its original. Silence proves nothing here, as behind NAT.
    if (others.length === 0 || (await clusterAtOwnUrls?.(owner))?.id !== clusterId) return;
    throw new Unservable(
      `${belongsTo}, and its cluster already runs at that address; was it copied?`,
      'a new member needs an empty directory, and a peer URL of its own. If this is no copy, check that the URL leads to this machine',
    );
  }
  if (others.length === 0) return warnSoleMember(owner, configured, log);
  // etcd ignores `--initial-advertise-peer-urls` after the first start, so the flag is often outdated or removed.
  if (await leadsHere(owner)) return;

  // The member may have been stopped before its cluster recorded the move.
  const confirmsMove = async (peer: Member) => {
    const cluster = await clusterSeenBy(peer);
    const listed = cluster?.id === clusterId ? cluster.members.find(({ id }) => id === memberId) : undefined;
    if (listed === undefined || listed.peerUrls.join() === owner.peerUrls.join()) return false;
    return isAdvertised(listed) || leadsHere(listed);
  };
  if ((await Promise.all(others.map(confirmsMove))).includes(true)) return;
  const newUrls = hasStalePeerUrls(owner, advertisePeerUrls) ? advertisePeerUrls : ['PEER_URL'];
  throw new Unservable(
    `${belongsTo}, and no peer confirms that it has moved; was it copied?`,
    `check --data-dir. If this is that member, and it has not moved, set --initial-advertise-peer-urls to its listed URL. A new member needs an empty directory. To run a copy, use \`quorateutl snapshot save FILE --data-dir DIR\`, and restore that snapshot. If the member has moved, and its old directory will never start again, run this while the others have a quorum: ${updateCommand(owner, newUrls)}; if they have none, give it its old address back, or see "Quorum lost" in docs/how-to/recovery.md`,
  );
}

function warnSoleMember(owner: Member, { name, advertisePeerUrls }: ConfiguredMember, log: Logger): void {
  // A single server is often restored without `--name`, and gets its name at its first start.
  if (owner.name === name || owner.name === '' || !hasRun(owner)) warnOfStaleUrls(owner, advertisePeerUrls, log);
  else
    log.warn('this data directory belongs to another member; was it copied?', {
      'member-id': idToHex(owner.id),
      'member-name': owner.name,
      'member-peer-urls': owner.peerUrls,
      'configured-name': name,
      'configured-peer-urls': advertisePeerUrls,
      'what-to-do': 'start this member on its own directory, or add it to the cluster and start it on an empty one',
    });
}

const updateCommand = ({ id }: Member, advertised: readonly string[]): string =>
  shellCommand('quoratectl --endpoints=URL member update', idToHex(id), { 'peer-urls': advertised.join() });

function warnOfStaleUrls(member: Member, advertised: readonly string[], log: Logger): void {
  if (!hasStalePeerUrls(member, advertised)) return;
  log.warn('the member list has different peer URLs for this member, so peers may not reach it', {
    'member-peer-urls': member.peerUrls,
    'configured-peer-urls': advertised,
    'what-to-do': `if it has moved, run this before you add a member: ${updateCommand(member, advertised)}`,
  });
}
