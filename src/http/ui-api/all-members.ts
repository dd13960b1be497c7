/**
 * Asks all members for the same thing, through their peer ports. A browser could ask them all by itself, but then each of
 * them would need to be reachable from there.
 *
 * A member that does not answer in time, or at all, is `silent`. One that runs etcd has no such thing to tell.
 */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/json.js';
import type { Assembled } from '../../member/assembly.js';
import { getRequest, type PeerAnswer } from '../../member/peers.js';
import type { Member } from './views.js';

/** The page asks once a second. */
const answerMs = 500;

/** What is known of a member without asking it, and the JSON text of its answer; `null` without one. */
export interface MemberAnswer {
  readonly known: Omit<Member, 'view'>;
  readonly json: string;
}

export interface MemberQuery {
  readonly path: string;
  /** Of the user for whom the others are asked. */
  readonly token?: string | undefined;
}

/** `own` is the answer of this member. Calls `done` when all have answered or timed out. */
export function askAll(
  { member, members, peers }: Pick<Assembled, 'member' | 'members' | 'peers'>,
  { path, token }: MemberQuery,
  own: string,
  done: (answers: readonly MemberAnswer[]) => void,
): void {
  const request = { ...getRequest(path, answerMs), headers: token === undefined ? {} : { Authorization: token } };
  const listed = members.list();
  const answers = new Map<MemberId, { readonly state: Member['state']; readonly json: string }>();
  const answered = (of: MemberId, state: Member['state'], json = 'null') => {
    answers.set(of, { state, json });
    if (answers.size < listed.length) return;
    done(
      listed.map(({ id, name, clientUrls, peerUrls, isLearner }) => {
        const { state: found, json: told } = answers.get(id) ?? { state: 'silent', json: 'null' };
        const isConnected = id === member.memberId || peers.activeSinceMs(id) !== undefined;
        const about = { id: idToHex(id), name, isLearner, clientUrls, peerUrls };
        return { known: { ...about, state: found, isConnected }, json: told };
      }),
    );
  };
  if (listed.length === 0) return done([]);
  for (const { id } of listed) {
    if (id === member.memberId) answered(id, 'answers', own);
    else if (peers.activeSinceMs(id) === undefined) answered(id, 'silent');
    else {
      peers.ask(id, request, (answer) => {
        const json = jsonIn(answer);
        answered(id, json !== undefined ? 'answers' : isUnavailable(answer) ? 'silent' : 'withoutMetrics', json);
      });
    }
  }
}

/** The answers as a list of members, each with its own under `name`. */
export const membersJson = (answers: readonly MemberAnswer[], name: string): string =>
  `[${answers.map(({ known, json }) => `${jsonText(known).slice(0, -1)},"${name}":${json}}`).join()}]`;

const isUnavailable = (answer: PeerAnswer | undefined): boolean => answer === undefined || answer.status === 503;

/** The text of an answer, if it is one. It is passed on as it is, so it must be JSON. */
function jsonIn(answer: PeerAnswer | undefined): string | undefined {
  if (answer?.status !== 200) return undefined;
  const json = text(answer.body);
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' && value !== null ? json : undefined;
  } catch {
    return undefined;
  }
}
