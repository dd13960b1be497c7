/**
 * Detects a data directory that was copied from another member, or a member that has moved. A member that starts on a
 * copy takes the original's identity, and its peers reject it with errors that do not explain why.
 */

import { idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { shellCommand } from '../../base/text/shell-word.js';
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

/** Warns of a copied directory if both the stored name and peer URLs differ from the flags. One alone may change. */
export function warnIfCopied(
  { identity, values }: Pick<Storage, 'identity' | 'values'>,
  { name, advertisePeerUrls, isForced }: ConfiguredMember,
  log: Logger,
): void {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, store);
  const owner = store.member(identity.memberId);
  if (owner === undefined || owner.peerUrls.some((url) => advertisePeerUrls.includes(url))) return;
  // A single server is often restored without `--name`, and gets its name at its first start.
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
  log.warn('the member list has different peer URLs for this member, so peers may not reach it', {
    'member-peer-urls': member.peerUrls,
    'configured-peer-urls': advertised,
    'what-to-do': `if it has moved, run this before you add a member: ${shellCommand('quoratectl --endpoints=URL member update', idToHex(member.id), { 'peer-urls': advertised.join() })}`,
  });
}
