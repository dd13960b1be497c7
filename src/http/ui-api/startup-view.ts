import { noMember } from '../../base/ids.js';
import { quorumOf } from '../../diagnosis/state.js';
import type { ViewDeps } from './view-deps.js';
import type { Startup } from './views.js';

/** What a starting member waits for. `deps` is undefined until it has opened its data and learned its membership. */
export function startupView(deps: Pick<ViewDeps, 'member' | 'members' | 'peers'> | undefined): Startup {
  if (deps === undefined) return { waitsFor: 'data' };
  const { member, members, peers } = deps;
  if (member.leader !== noMember) return { waitsFor: 'leader' };
  const voters = members.list().filter(({ isLearner }) => !isLearner);
  const reached = voters.filter(({ id }) => id === member.memberId || peers.activeSinceMs(id) !== undefined).length;
  const quorum = quorumOf(voters.length);
  if (voters.length === 0 || reached >= quorum) return { waitsFor: 'election' };
  return { waitsFor: 'quorum', reached, quorum, voters: voters.length };
}
