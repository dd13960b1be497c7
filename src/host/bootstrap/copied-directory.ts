/**
 * Tells a data directory that was copied from another member from that of a member which has moved. A server on a copy
 * has the original's ID. Its acknowledgements would count as the original's, which does not have those writes.
 */

import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import type { RunningCluster } from '../../cluster/joining.js';
import { hasStalePeerUrls, type Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/records/recorded-members.js';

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
}

/**
 * Rejects a directory whose member is listed at other peer URLs, if it also has another name or still runs there. It
 * passes if a peer confirms the move, or if there is no peer that could be misled.
 */
export async function rejectCopied(
  { identity, values }: Pick<Storage, 'identity' | 'values'>,
  { name, advertisePeerUrls, isForced }: ConfiguredMember,
  { log, clusterSeenBy }: CopyCheckDeps,
): Promise<void> {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  const owner = store.member(identity.memberId);
  const isHere = ({ peerUrls }: Member) => peerUrls.some((url) => advertisePeerUrls.includes(url));
  if (owner === undefined || isHere(owner)) return;
  const others = store.list().filter(({ id }) => id !== owner.id);
  // A single server is often restored without `--name`, and gets its name at its first start.
  const isUnnamed = owner.name === '' || (others.length === 0 && owner.clientUrls.length === 0);
  const isRenamed = !isUnnamed && owner.name !== name;
  if (isForced || (!isRenamed && (others.length === 0 || !hasStalePeerUrls(owner, advertisePeerUrls))))
    return warnOfStaleUrls(owner, advertisePeerUrls, log);
  if (others.length === 0)
    return log.warn('this data directory belongs to another member; was it copied?', {
      'member-id': idToHex(identity.memberId),
      'member-name': owner.name,
      'member-peer-urls': owner.peerUrls,
      'configured-name': name,
      'configured-peer-urls': advertisePeerUrls,
      'what-to-do': 'start this member on its own directory, or add it to the cluster and start it on an empty one',
    });

  const membersSeenBy = async (member: Member) => {
    const cluster = await clusterSeenBy(member);
    return cluster?.id === identity.clusterId ? cluster.members : undefined;
  };
  const isConfirmed = async () => {
    const lists = await Promise.all(others.map(membersSeenBy));
    return lists.some((members) => members?.some((member) => member.id === owner.id && isHere(member)));
  };
  if (!isRenamed && (await membersSeenBy(owner)) === undefined) return warnOfStaleUrls(owner, advertisePeerUrls, log);
  if (await isConfirmed()) return;
  const original = `member ${idToHex(owner.id)} (${owner.name}, ${owner.peerUrls.join(', ')})`;
  throw new Unservable(
    `this data directory belongs to ${original}, ${isRenamed ? 'and no peer confirms that it has moved' : 'and its cluster still runs at that address'}; was it copied?`,
    `check --data-dir, --name and --initial-advertise-peer-urls. A new member needs an empty directory. To run a copy, use \`quorateutl snapshot save --data-dir\`, and restore that snapshot. If the member has moved, and its old directory will never start again, run this while the others have a quorum: ${updateCommand(owner, advertisePeerUrls)}`,
  );
}

const updateCommand = ({ id }: Member, advertised: readonly string[]): string =>
  shellCommand('quoratectl --endpoints=URL member update', idToHex(id), { 'peer-urls': advertised.join() });

function warnOfStaleUrls(member: Member, advertised: readonly string[], log: Logger): void {
  if (!hasStalePeerUrls(member, advertised)) return;
  log.warn('the member list has different peer URLs for this member, so peers may not reach it', {
    'member-peer-urls': member.peerUrls,
    'configured-peer-urls': advertised,
    'what-to-do': `if it has moved, run this before you add a member: ${updateCommand(member, advertised)}; that needs a quorum, so if most members have moved, give them their old addresses back first, or see "Quorum lost" in docs/how-to/recovery.md`,
  });
}
