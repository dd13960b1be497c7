/**
 * Sends a query to every member's peer port, so that the browser needs to reach only one member.
 *
 * A member that does not respond in time is `silent`. Go etcd members do not support these queries.
 */
import { text } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { jsonText } from '../../base/text/json.js';
import { fanOut, getRequest, type PeerResponse } from '../../member/ports/peers.js';
import type { ViewDeps } from './view-deps.js';
import type { Member } from './views.js';

/** The timeout for each member. It is short because the dashboard polls once a second. */
const timeoutMs = 500;

/** A member's locally known details and its JSON response, which is `null` if it did not respond. */
export interface MemberResponse {
  readonly info: Omit<Member, 'view'>;
  readonly json: string;
}

export interface MemberQuery {
  readonly path: string;
  /** From `headersOnBehalfOf`, if the route requires a user. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** Queries all members. `localJson` is this member's response. Calls `done` when all have responded or timed out. */
export function queryMembers(
  { member, members, peers }: Pick<ViewDeps, 'member' | 'members' | 'peers'>,
  { path, headers = {} }: MemberQuery,
  localJson: string,
  done: (responses: readonly MemberResponse[]) => void,
): void {
  const request = { ...getRequest(path, timeoutMs), headers };
  const listed = members.list();
  const isConnected = (id: MemberId) => id === member.memberId || peers.activeSinceMs(id) !== undefined;
  const query = (id: MemberId, settle: (reply: Reply) => void) => {
    if (id === member.memberId) settle({ state: 'answers', json: localJson });
    else if (isConnected(id)) peers.request(id, request, (response) => settle(replyOf(response)));
    else settle(silent);
  };
  const ids = listed.map(({ id }) => id);
  fanOut(ids, query, (responses) =>
    done(
      listed.map(({ id, name, clientUrls, peerUrls, isLearner }) => {
        const { state, json } = responses.get(id) ?? silent;
        const about = { id: idToHex(id), name, isLearner, clientUrls, peerUrls };
        return { info: { ...about, state, isConnected: isConnected(id) }, json };
      }),
    ),
  );
}

/** Formats the responses as a JSON list of members, with each response in the field `name`. */
export const membersJson = (responses: readonly MemberResponse[], name: string): string =>
  `[${responses.map(({ info, json }) => `${jsonText(info).slice(0, -1)},"${name}":${json}}`).join()}]`;

type Reply = { readonly state: Member['state']; readonly json: string };
const silent: Reply = { state: 'silent', json: 'null' };

/** Classifies a peer's response. The body must be valid JSON, because it is forwarded verbatim. */
function replyOf(response: PeerResponse | undefined): Reply {
  if (response === undefined || response.status === 503) return silent;
  const json = response.status === 200 ? text(response.body) : '';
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
