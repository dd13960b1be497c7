/** `/v2/members` lists and changes the members; `/v2/machines` lists the URLs for clients, as the oldest clients ask. */
import { text } from '../../base/bytes.js';
import { idFromHex, idToHex, type MemberId, noMember } from '../../base/ids.js';
import { parseMemberUrls } from '../../base/urls.js';
import type { Member } from '../../cluster/member.js';
import type { ErrorName } from '../../wire/errors.js';
import { bodiless, type Exchange, type Serve, whole } from '../exchange.js';
import { errorResponse, type HttpRequest, type HttpResponse, textType } from '../message.js';
import type { Access } from './access.js';
import { parseBody } from './body-json.js';
import type { V2Parts } from './parts.js';
import { jsonAnswer, messageResponse, wrongMethod } from './responses.js';

const prefix = '/v2/members';
const methods = ['GET', 'POST', 'DELETE', 'PUT'];

export function machinesEndpoint({ members }: Pick<V2Parts, 'members'>, access: Access): Serve {
  return (exchange) =>
    bodiless(({ method }, respond) => {
      if (method !== 'GET' && method !== 'HEAD') return respond(wrongMethod('GET', 'HEAD'));
      access.whenPermitted(exchange, true, () => {
        const urls = members.list().flatMap(({ clientUrls }) => clientUrls);
        respond({ status: 200, headers: { 'Content-Type': textType }, body: urls.sort().join(', ') });
      });
    })(exchange);
}

export function membersEndpoint(parts: V2Parts, access: Access): Serve {
  return (exchange) =>
    whole((request, respond) => {
      const { method } = request;
      if (!methods.includes(method)) return respond(wrongMethod(...methods));
      const serve = () => {
        if (method !== 'GET' && !access.mayChangeMembers(exchange))
          return respond(
            messageResponse(401, 'Insufficient credentials: only a root of the v3 API may change members'),
          );
        exchange.addHeaders({ 'X-Etcd-Cluster-Id': idToHex(parts.member.clusterId) });
        answer(parts, request, exchange);
      };
      access.whenPermitted(exchange, method === 'GET', serve, 'members');
    })(exchange);
}

function answer(parts: V2Parts, request: HttpRequest, exchange: Exchange): void {
  const { method, path } = request;
  const name = path.slice(prefix.length).replace(/^\//, '');
  if (method === 'GET') return exchange.answer(listing(parts, name));
  if (method === 'POST') return add(parts, request, exchange);
  if (name === '') return exchange.answer(errorResponse(405, 'Method Not Allowed'));
  const id = idFromHex(name) as MemberId | undefined;
  if (id === undefined) return exchange.answer(messageResponse(404, `No such member: ${name}`));
  if (method === 'PUT') return update(parts, request, id, exchange);
  parts.changes.remove(id, waiter(parts, id, exchange));
}

const noContent: HttpResponse = { status: 204, headers: {}, body: '' };

function listing({ members, member }: V2Parts, name: string): HttpResponse {
  if (name === '') return jsonAnswer({ members: members.list().map(shown) });
  if (name !== 'leader') return messageResponse(404, 'Not found');
  const leader = member.leader === noMember ? undefined : members.member(member.leader);
  return leader === undefined ? messageResponse(503, 'During election') : jsonAnswer(shown(leader));
}

const shown = ({ id, name, peerUrls, clientUrls }: Member) => ({
  id: idToHex(id),
  name,
  peerURLs: peerUrls,
  clientURLs: clientUrls,
});

function add(parts: V2Parts, request: HttpRequest, exchange: Exchange): void {
  const urls = peerUrlsOf(request);
  if (!Array.isArray(urls)) return exchange.answer(urls as HttpResponse);
  const added = parts.changes.newMember(urls, false);
  parts.changes.add(added, waiter(parts, added.id, exchange, jsonAnswer(shown(added), 201)));
}

function update(parts: V2Parts, request: HttpRequest, id: MemberId, exchange: Exchange): void {
  const urls = peerUrlsOf(request);
  if (!Array.isArray(urls)) return exchange.answer(urls as HttpResponse);
  parts.changes.update(id, urls, waiter(parts, id, exchange));
}

/** Reads `{"peerURLs":["http://10.0.0.4:2380"]}`. */
function peerUrlsOf({ headers, body }: HttpRequest): readonly string[] | HttpResponse {
  const type = (headers['content-type'] ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (type !== 'application/json') return messageResponse(415, `Bad Content-Type ${type}, accept application/json`);
  const given = peerUrlsIn(text(body));
  if (given === undefined) return messageResponse(400, 'the body is not JSON like {"peerURLs":["http://host:2380"]}');
  const urls = parseMemberUrls(given);
  return urls.ok ? urls.value : messageResponse(400, urls.why);
}

/** As in Go, the name may be written in any case. */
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

function waiter({ members }: V2Parts, id: MemberId, context: Exchange, changed = noContent) {
  const answer = (response: HttpResponse) => context.answer(response);
  return {
    context,
    changed: () => answer(changed),
    failed(error: ErrorName) {
      if (error === 'peerUrlExists') answer(messageResponse(409, 'membership: peerURL exists'));
      else if (error === 'memberExists') answer(messageResponse(409, 'membership: ID exists'));
      else if (error === 'permissionDenied') answer(messageResponse(401, 'Insufficient credentials'));
      else if (error !== 'memberNotFound') answer(messageResponse(500, 'Internal Server Error'));
      else if (members.isRemoved(id)) answer(messageResponse(410, `Member permanently removed: ${idToHex(id)}`));
      else answer(messageResponse(404, `No such member: ${idToHex(id)}`));
    },
  };
}
