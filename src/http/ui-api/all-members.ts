/**
 * Sends a query to every member's peer port, so that the browser needs to reach only one member.
 *
 * A member that does not respond in time is `silent`. Go etcd members do not support these queries.
 */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/json.js';
import { getRequest, type PeerAnswer } from '../../member/peers/peers.js';
import type { ViewedMember } from './viewed-member.js';
import type { Member } from './views.js';

/** The timeout for each member. It is short because the dashboard polls once a second. */
const answerMs = 500;

/** A member's locally known details and its JSON response, which is `null` if it did not respond. */
export interface MemberAnswer {
  readonly known: Omit<Member, 'view'>;
  readonly json: string;
}

export interface MemberQuery {
  readonly path: string;
  /** The token of the user on whose behalf the peers are queried. */
  readonly token?: string | undefined;
}

/** Queries all members. `own` is the answer of this member. Calls `done` when all have answered or timed out. */
export function askAll(
  { member, members, peers }: Pick<ViewedMember, 'member' | 'members' | 'peers'>,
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

/** Formats the responses as a JSON list of members, with each response in the field `name`. */
export const membersJson = (answers: readonly MemberAnswer[], name: string): string =>
  `[${answers.map(({ known, json }) => `${jsonText(known).slice(0, -1)},"${name}":${json}}`).join()}]`;

const isUnavailable = (answer: PeerAnswer | undefined): boolean => answer === undefined || answer.status === 503;

/** Returns the response body if it is valid JSON. It must be, because it is forwarded verbatim. */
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
