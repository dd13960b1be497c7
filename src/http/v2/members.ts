/** `/v2/members` lists and changes the members; `/v2/machines` lists the client URLs, for the oldest clients. */

import { parseMemberUrls } from '../../base/addresses/urls.js';
import { text } from '../../base/bytes.js';
import { idFromHex, idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { ErrorName } from '../../wire/errors.js';
import { bodiless, buffered, type Exchange, type Serve } from '../exchange.js';
import { errorResponse, type HttpRequest, type HttpResponse, textType } from '../message.js';
import type { AccessControl } from './access.js';
import { parseBody } from './body-json.js';
import type { V2Deps } from './deps.js';
import { jsonReply, messageResponse, wrongMethod } from './responses.js';

const prefix = '/v2/members';
const methods = ['GET', 'POST', 'DELETE', 'PUT'];

export function machinesEndpoint({ members }: Pick<V2Deps, 'members'>, access: AccessControl): Serve {
  return (exchange) =>
    bodiless(({ method }, respond) => {
      if (method !== 'GET' && method !== 'HEAD') return respond(wrongMethod('GET', 'HEAD'));
      access.whenPermitted(exchange, true, () => {
        const urls = members.list().flatMap(({ clientUrls }) => clientUrls);
        respond({ status: 200, headers: { 'Content-Type': textType }, body: urls.sort().join(', ') });
      });
    })(exchange);
}

export function membersEndpoint(deps: V2Deps, access: AccessControl): Serve {
  return (exchange) =>
    buffered((request, respond) => {
      const { method } = request;
      if (!methods.includes(method)) return respond(wrongMethod(...methods));
      const serve = () => {
        if (method !== 'GET' && !access.mayChangeMembers(exchange))
          return respond(
            messageResponse(401, 'Insufficient credentials: only a root of the v3 API may change members'),
          );
        exchange.addHeaders({ 'X-Etcd-Cluster-Id': idToHex(deps.member.clusterId) });
        route({ ...deps, authorize }, request, exchange);
      };
      const authorize = () => access.whenPermitted(exchange, method === 'GET', serve, 'members');
      authorize();
    })(exchange);
}

/** `authorize` checks the request's credentials, and serves it from the start. */
type RouteDeps = V2Deps & { authorize(): void };

function route(deps: RouteDeps, request: HttpRequest, exchange: Exchange): void {
  const { method, path } = request;
  const name = path.slice(prefix.length).replace(/^\//, '');
  if (method === 'GET') return exchange.respond(listResponse(deps, name));
  if (method === 'POST') return add(deps, request, exchange);
  if (name === '') return exchange.respond(errorResponse(405, 'Method Not Allowed'));
  const id = idFromHex(name) as MemberId | undefined;
  if (id === undefined) return exchange.respond(messageResponse(404, `No such member: ${name}`));
  if (method === 'PUT') return update(deps, request, id, exchange);
  deps.changes.remove(id, waiter(deps, id, exchange));
}

const noContent: HttpResponse = { status: 204, headers: {}, body: '' };

function listResponse({ members, member }: V2Deps, name: string): HttpResponse {
  if (name === '') return jsonReply({ members: members.list().map(memberJson) });
  if (name !== 'leader') return messageResponse(404, 'Not found');
  const leader = member.leader === noMember ? undefined : members.member(member.leader);
  return leader === undefined ? messageResponse(503, 'During election') : jsonReply(memberJson(leader));
}

const memberJson = ({ id, name, peerUrls, clientUrls }: Member) => ({
  id: idToHex(id),
  name,
  peerURLs: peerUrls,
  clientURLs: clientUrls,
});

function add(deps: RouteDeps, request: HttpRequest, exchange: Exchange): void {
  const urls = peerUrlsOf(request);
  if (!Array.isArray(urls)) return exchange.respond(urls as HttpResponse);
  const added = deps.changes.newMember(urls, false);
  deps.changes.add(added, waiter(deps, added.id, exchange, jsonReply(memberJson(added), 201)));
}

function update(deps: RouteDeps, request: HttpRequest, id: MemberId, exchange: Exchange): void {
  const urls = peerUrlsOf(request);
  if (!Array.isArray(urls)) return exchange.respond(urls as HttpResponse);
  deps.changes.update(id, urls, waiter(deps, id, exchange));
}

/** Reads `{"peerURLs":["http://10.0.0.4:2380"]}`. */
function peerUrlsOf({ headers, body }: HttpRequest): readonly string[] | HttpResponse {
  const type = (headers['content-type'] ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (type !== 'application/json') return messageResponse(415, `Bad Content-Type ${type}, accept application/json`);
  const rawUrls = peerUrlsIn(text(body));
  if (rawUrls === undefined) return messageResponse(400, 'the body is not JSON like {"peerURLs":["http://host:2380"]}');
  const urls = parseMemberUrls(rawUrls);
  return urls.ok ? urls.value : messageResponse(400, urls.why);
}

/** Extracts `peerURLs` from the JSON. As in Go, the field name is case-insensitive. */
function peerUrlsIn(json: string): readonly string[] | undefined {
  try {
    const body: unknown = parseBody(json);
    if (typeof body !== 'object' || body === null) return undefined;
    const [, urls = []] = Object.entries(body).find(([name]) => name.toLowerCase() === 'peerurls') ?? [];
    return Array.isArray(urls) && urls.every((url) => typeof url === 'string') ? urls : undefined;
  } catch {
    return undefined;
  }
}

function waiter({ members, authorize }: RouteDeps, id: MemberId, context: Exchange, changed = noContent) {
  const respond = (response: HttpResponse) => context.respond(response);
  return {
    context,
    changed: () => respond(changed),
    failed(error: ErrorName) {
      if (error === 'peerUrlExists') respond(messageResponse(409, 'membership: peerURL exists'));
      else if (error === 'memberExists') respond(messageResponse(409, 'membership: ID exists'));
      else if (error === 'permissionDenied') authorize();
      else if (error !== 'memberNotFound') respond(messageResponse(500, 'Internal Server Error'));
      else if (members.isRemoved(id)) respond(messageResponse(410, `Member permanently removed: ${idToHex(id)}`));
      else respond(messageResponse(404, `No such member: ${idToHex(id)}`));
    },
  };
}
