/**
 * Sends a query to every member's peer port, so that the browser needs to reach only one member.
 *
 * A member that does not respond in time is `silent`. Go etcd members do not support these queries.
 */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/json.js';
import { askEach, getRequest, type PeerAnswer } from '../../member/ports/peers.js';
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
  const isConnected = (id: MemberId) => id === member.memberId || peers.activeSinceMs(id) !== undefined;
  const ask = (id: MemberId, answered: (told: Told) => void) => {
    if (id === member.memberId) answered({ state: 'answers', json: own });
    else if (isConnected(id)) peers.ask(id, request, (answer) => answered(toldIn(answer)));
    else answered(silent);
  };
  const ids = listed.map(({ id }) => id);
  askEach(ids, ask, (answers) =>
    done(
      listed.map(({ id, name, clientUrls, peerUrls, isLearner }) => {
        const { state, json } = answers.get(id) ?? silent;
        const about = { id: idToHex(id), name, isLearner, clientUrls, peerUrls };
        return { known: { ...about, state, isConnected: isConnected(id) }, json };
      }),
    ),
  );
}

/** Formats the responses as a JSON list of members, with each response in the field `name`. */
export const membersJson = (answers: readonly MemberAnswer[], name: string): string =>
  `[${answers.map(({ known, json }) => `${jsonText(known).slice(0, -1)},"${name}":${json}}`).join()}]`;

type Told = { readonly state: Member['state']; readonly json: string };
const silent: Told = { state: 'silent', json: 'null' };

/** A body counts only if it is valid JSON, because it is forwarded verbatim. */
function toldIn(answer: PeerAnswer | undefined): Told {
  if (answer === undefined || answer.status === 503) return silent;
  const json = answer.status === 200 ? text(answer.body) : '';
  return isJsonObject(json) ? { state: 'answers', json } : { state: 'withoutMetrics', json: 'null' };
}

function isJsonObject(json: string): boolean {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' && value !== null;
  } catch {
    return false;
  }
}
