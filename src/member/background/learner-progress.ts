/**
 * Tells a follower how much of the log a learner has. Quorate members publish this among their metrics: a leader for
 * its followers, and a learner for itself. Go members tell nothing.
 */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { parseJson } from '../../base/json.js';
import { getRequest, type PeerAnswer, type Peers } from '../peers/peers.js';

/** The metrics without their history. See `http/ui-api/member-view.ts`. */
const metricsRequest = getRequest('/quorate/member?seconds=0&minutes=0', 1000);

/** Calls `done` with the last index that the learner is known to have, or with undefined if nobody tells. */
export function askLearnerIndex(
  peers: Peers,
  { leader, learner }: { readonly leader: MemberId; readonly learner: MemberId },
  done: (index: number | undefined) => void,
): void {
  peers.ask(leader, metricsRequest, (ofLeader) => {
    const followers = fieldOf(jsonOf(ofLeader), 'followers');
    const found = Array.isArray(followers) && followers.find((each) => fieldOf(each, 'id') === idToHex(learner));
    if (found) return done(numberOf(fieldOf(found, 'match')) ?? 0);
    if (peers.activeSinceMs(learner) === undefined) return done(0);
    peers.ask(learner, metricsRequest, (ofLearner) => done(numberOf(fieldOf(jsonOf(ofLearner), 'committed'))));
  });
}

const jsonOf = (answer: PeerAnswer | undefined): unknown =>
  answer?.status === 200 ? parseJson(text(answer.body)) : undefined;

const fieldOf = (json: unknown, name: string): unknown =>
  typeof json === 'object' && json !== null ? Reflect.get(json, name) : undefined;

const numberOf = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);
