/**
 * Notices the data directory of another member. Started on a copy, a member takes the identity of the one that it was copied
 * from, and the others reject it. Their errors alone do not show why. Also notices a member that has moved.
 */

import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { shellCommand } from '../../base/shell-word.js';
import { hasStalePeerUrls, type Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import type { Storage } from '../../disk/storage.js';
import { loadMembers } from '../../member/recorded-members.js';

export interface Configured {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  /** `--force-new-cluster`, which is often run on a copy. */
  readonly isForced?: boolean;
}

/** A member may get another name or another URL, but hardly both at once. */
export function warnOfCopy(
  { identity, values }: Pick<Storage, 'identity' | 'values'>,
  { name, advertisePeerUrls, isForced }: Configured,
  log: Logger,
): void {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  const owner = store.member(identity.memberId);
  if (owner === undefined || owner.peerUrls.some((url) => advertisePeerUrls.includes(url))) return;
  // The backup of a single server is often restored without a name, which then comes with the first start.
  const isUnnamed = owner.name === '' || (store.list().length === 1 && owner.clientUrls.length === 0);
  if (isForced || isUnnamed || owner.name === name) return warnOfStaleUrls(owner, advertisePeerUrls, log);
  log.warn('this data directory belongs to another member; was it copied?', {
    'member-id': idToHex(identity.memberId),
    'member-name': owner.name,
    'member-peer-urls': owner.peerUrls,
    'configured-name': name,
    'configured-peer-urls': advertisePeerUrls,
    'what-to-do': 'start this member on its own directory, or add it to the cluster and start it on an empty one',
  });
}

function warnOfStaleUrls(member: Member, advertised: readonly string[], log: Logger): void {
  if (!hasStalePeerUrls(member, advertised)) return;
  log.warn('the member list has other peer URLs for this member, so peers may not reach it', {
    'member-peer-urls': member.peerUrls,
    'configured-peer-urls': advertised,
    'what-to-do': `if it has moved, run this before you add a member: ${shellCommand('quoratectl member update', idToHex(member.id), { 'peer-urls': advertised.join() })}`,
  });
}
