/** The members of the cluster, at `/v2/members`. */
import { parseMemberUrls } from '../../../base/addresses/urls.js';
import { adminFailure } from '../failure.js';
import type { Cluster } from './cluster.js';
import type { ApiRequest } from './exchange.js';
import { parseAdminReply } from './responses.js';

export interface Member {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

const path = '/v2/members';

export async function listMembers(cluster: Cluster, signal: AbortSignal): Promise<readonly Member[]> {
  const reply = await cluster.send({ method: 'GET', path }, { signal });
  const { members } = parseAdminReply(reply, []) as { readonly members: readonly Member[] | null };
  return (members ?? []).map(normalize);
}

export async function leaderOf(cluster: Cluster, signal: AbortSignal): Promise<Member> {
  return normalize(
    parseAdminReply(await cluster.send({ method: 'GET', path: `${path}/leader` }, { signal }), []) as Member,
  );
}

export async function addMember(cluster: Cluster, url: string, signal: AbortSignal): Promise<Member> {
  const reply = await cluster.send({ method: 'POST', path, ...peerUrls([url]) }, { signal });
  return normalize(parseAdminReply(reply, [409]) as Member);
}

export async function updateMember(
  cluster: Cluster,
  id: string,
  urls: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const apiRequest: ApiRequest = { method: 'PUT', path: `${path}/${encodeURIComponent(id)}`, ...peerUrls(urls) };
  parseAdminReply(await cluster.send(apiRequest, { signal }), [404, 409]);
}

export async function removeMember(cluster: Cluster, id: string, signal: AbortSignal): Promise<void> {
  const reply = await cluster.send({ method: 'DELETE', path: `${path}/${id}` }, { signal });
  // 410 Gone means that the member was already removed.
  if (reply.status !== 410) parseAdminReply(reply, []);
}

const normalize = ({ id, name, peerURLs, clientURLs }: Member): Member => ({
  id,
  name,
  peerURLs: peerURLs ?? [],
  clientURLs: clientURLs ?? [],
});

function peerUrls(texts: readonly string[]): Pick<ApiRequest, 'body' | 'type'> {
  const urls = parseMemberUrls(texts);
  if (!urls.ok) throw adminFailure(urls.why);
  return { body: JSON.stringify({ peerURLs: urls.value }), type: 'application/json' };
}
