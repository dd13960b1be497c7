/** Lets a follower fetch a learner's progress from the leader or the learner. Go members do not report it. */

import { idToHex, type MemberId } from '../../base/ids.js';
import { fieldOf, jsonText } from '../../base/text/json.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { LocalMember } from '../local/local-member.js';
import { getRequest, jsonOf, type Peers } from '../ports/peers.js';

export const progressPath = '/members/progress';

/** The response at `progressPath`. Only a leader lists followers. */
export function progressJson(
  member: Pick<LocalMember, 'committed' | 'isLeader'>,
  node: Pick<RawNode, 'status'>,
): string {
  const followers = member.isLeader ? node.status().progress.map(({ id, match }) => ({ id: idToHex(id), match })) : [];
  return jsonText({ committed: member.committed, followers });
}

/** Calls `done` with the last index that the learner is known to have, or with undefined if nobody reports it. */
export function fetchLearnerIndex(
  peers: Peers,
  { leader, learner }: { readonly leader: MemberId; readonly learner: MemberId },
  done: (index: number | undefined) => void,
): void {
  const request = getRequest(progressPath, 1000);
  peers.request(leader, request, (response) => {
    const followers = fieldOf(jsonOf(response), 'followers');
    const found = Array.isArray(followers) && followers.find((each) => fieldOf(each, 'id') === idToHex(learner));
    if (found) return done(numberOf(fieldOf(found, 'match')) ?? 0);
    if (peers.activeSinceMs(learner) === undefined) return done(0);
    peers.request(learner, request, (reply) => done(numberOf(fieldOf(jsonOf(reply), 'committed'))));
  });
}

const numberOf = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);
