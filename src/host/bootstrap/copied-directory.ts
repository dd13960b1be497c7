/**
 * Tells a data directory that was copied from another member from that of a member which has moved. A server on a copy
 * has the original's ID. Its acknowledgements would count as the original's, which does not have those writes.
 *
 * Neither the name nor a silent original proves a move: a clone keeps its name, and the original is stopped while it is
 * copied. Only the member list does, because it has one address for each ID. So a member that has peers starts only at
 * that address. A clone that claims the same address is stopped by its peers: see `cluster/process-check.ts`.
 */

import { type ClusterId, idToHex, type MemberId } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { hasRun, sharesUrl } from '../../cluster/first-start.js';
import type { RunningCluster } from '../../cluster/joining.js';
import { hasStalePeerUrls, type Member } from '../../cluster/member.js';
import { quorumOf } from '../../cluster/readiness.js';

/** What a data directory says about its member. */
export interface StoredMember {
  readonly memberId: MemberId;
  readonly clusterId: ClusterId;
  readonly members: readonly Member[];
}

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
}

export type Placement =
  | { readonly kind: 'start' }
  /**
   * The member may have moved before `member update` was run, so it is worth asking again. Store `entry` as its own:
   * if a quorum has reported it, that must still count once a peer is down.
   */
  | { readonly kind: 'wait'; readonly entry: Member; readonly reason: string; readonly advice: string };

const start: Placement = { kind: 'start' };

/** Decides whether the member is at its listed address. Rejects if the directory can only be a copy. */
export async function checkPlacement(
  { memberId, clusterId, members }: StoredMember,
  configured: ConfiguredMember,
  { log, clusterSeenBy, leadsHere }: CopyCheckDeps,
): Promise<Placement> {
  const owner = members.find(({ id }) => id === memberId);
  const others = members.filter((member) => member !== owner);
  if (owner === undefined) return start;
  if (configured.isForced || others.length === 0) {
    warnOfAddress(owner, configured, log);
    return start;
  }
  // etcd ignores `--initial-advertise-peer-urls` after the first start, so the flag is often outdated or removed.
  const isHere = async (entry: Member) =>
    sharesUrl(entry, { peerUrls: configured.advertisePeerUrls }) || leadsHere(entry);
  const listedBy = async (peer: Member) => {
    const cluster = await clusterSeenBy(peer);
    return cluster?.id === clusterId ? cluster.members.find(({ id }) => id === memberId) : undefined;
  };

  if (!(await isHere(owner))) {
    // The member may have been stopped before its cluster recorded the move.
    for (const entry of await Promise.all(others.map(listedBy)))
      if (entry !== undefined && entry.peerUrls.join() !== owner.peerUrls.join() && (await isHere(entry))) return start;
    return misplaced(owner, configured);
  }

  // This may be the directory that a member left behind when it moved. A minority cannot object, because it may be the
  // one that lags, and need this member to catch up.
  const voters = members.filter(({ isLearner }) => !isLearner);
  const asked = voters.filter((voter) => voter !== owner);
  const moved = await foundByQuorum(asked, quorumOf(voters.length), async (peer) => {
    const entry = await listedBy(peer);
    return entry === undefined || sharesUrl(entry, owner) ? undefined : entry;
  });
  return moved === undefined || (await isHere(moved)) ? start : misplaced(moved, configured);
}

/** Resolves as soon as the outcome is certain, so that a peer which hangs does not delay a restart. */
function foundByQuorum(peers: readonly Member[], quorum: number, find: (peer: Member) => Promise<Member | undefined>) {
  return new Promise<Member | undefined>((resolve, reject) => {
    let [found, possible] = [0, peers.length];
    const count = (entry: Member | undefined) => {
      if (entry === undefined ? --possible < quorum : ++found >= quorum) resolve(entry);
    };
    if (possible < quorum) resolve(undefined);
    else for (const peer of peers) find(peer).then(count, reject);
  });
}

function misplaced(entry: Member, { name, advertisePeerUrls }: ConfiguredMember): Placement {
  const newUrls = hasStalePeerUrls(entry, advertisePeerUrls) ? advertisePeerUrls : ['PEER_URL'];
  const reason = `this data directory belongs to member ${idToHex(entry.id)} (${entry.name}, ${entry.peerUrls.join(', ')}), and no peer confirms that it has moved here; was it copied?`;
  const advice = `check --data-dir and the volume that is mounted there. If this is that member, and it has not moved, set --initial-advertise-peer-urls to its listed URL. A new member needs an empty directory. To run a copy, use \`quorateutl snapshot save FILE --data-dir DIR\`, and restore that snapshot. If the member has moved here with its newest data, and no other copy will start again, run this while the others have a quorum: ${updateCommand(entry, newUrls)}; if they have none, give it its old address back, or see "Quorum lost" in docs/how-to/recovery.md`;
  if (entry.name !== name) throw new Unservable(reason, advice);
  return { kind: 'wait', entry, reason, advice };
}

/** Warns a member that has no peer to mislead. */
function warnOfAddress(owner: Member, { name, advertisePeerUrls, isForced }: ConfiguredMember, log: Logger): void {
  if (sharesUrl(owner, { peerUrls: advertisePeerUrls }) && !isForced) return;
  // A single server is often restored without `--name`, and gets its name at its first start.
  if (isForced || owner.name === name || owner.name === '' || !hasRun(owner))
    warnOfStaleUrls(owner, advertisePeerUrls, log);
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
