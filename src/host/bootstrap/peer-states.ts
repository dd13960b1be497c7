/**
 * Queries whether other members have data, and serves the same query while this member has none.
 *
 * The query is etcd's `GET /members`, so Go members support it. A member without data responds with 503 and a marker
 * header, which etcd treats as no response.
 */
import { errorText } from '../../base/error-text.js';
import { type ClusterId, idFromHex, idToHex, type MemberId } from '../../base/ids.js';
import { countField, parseJson } from '../../base/text/json.js';
import type { Caller, PeerState } from '../../cluster/first-start.js';
import type { Member } from '../../cluster/member.js';
import type { PeerReport, StoredStart } from '../../cluster/stored-start.js';
import type { Identity } from '../../disk/storage.js';
import { bodiless, type Serve } from '../../http/exchange.js';
import { errorResponse, type HttpHead, type HttpResponse, notFound, textType } from '../../http/message.js';
import { memberList } from '../../http/peer-port.js';
import { hashKvPath } from '../../member/peers/peer-hashes.js';
import { repairPath } from '../../member/peers/survey.js';
import { get, type RequestOptions } from '../../net/http-client.js';
import { parseCluster } from '../../net/running-cluster.js';

/** Marks a member without data. The value is the ID of the cluster that the member would create, or `none`. */
const emptyHeader = 'x-quorate-empty-member';
/** Marks a restored member that waits for its peers. The value is the ID of its cluster. */
const restoredHeader = 'x-quorate-restored-member';
/** Marks a member with data that does not serve yet. The value is the ID of its cluster, a slash, and its own ID. */
const startingHeader = 'x-quorate-stored-member';
const restoredText = 'this member was restored from a backup and is waiting for its peers';
const waitingText = 'this member has no data yet and is waiting for its peers';

/** Fetches a member's state from any of its peer URLs. Resolves to an error message if none responds. */
export async function stateOf({ peerUrls }: Member, http: RequestOptions): Promise<PeerState | string> {
  return Promise.any(peerUrls.map((url) => stateAt(url, http))).catch(errorText);
}

/**
 * Like `stateOf`, but accepts only a member list confirmed by a quorum. `/downgrade/enabled` is the one request on
 * etcd's peer port that waits for a linearizable read, so a list that is read after it is current.
 */
export async function currentStateOf({ peerUrls }: Member, http: RequestOptions): Promise<PeerState | undefined> {
  const confirmed = peerUrls.map(async (url) => {
    const { status } = await get(url, '/downgrade/enabled', http);
    if (status !== 200) throw new Error('no quorum');
    const state = await stateAt(url, http);
    return state.kind === 'running' ? { ...state, isCurrent: true } : state;
  });
  return Promise.any(confirmed).catch(() => undefined);
}

async function stateAt(url: string, http: RequestOptions): Promise<PeerState> {
  const response = await get(url, '/members', http);
  const empty = response.headers[emptyHeader];
  if (typeof empty === 'string') return { kind: 'empty', plannedId: idFromHex(empty) as ClusterId | undefined };
  if (response.headers[startingHeader] !== undefined) return { kind: 'starting' };
  if (response.headers[restoredHeader] !== undefined) return { kind: 'joining' };
  const cluster = parseCluster(response);
  if (!cluster.ok) throw new Error(cluster.why);
  if (cluster.value.members.length === 0) return { kind: 'joining' };
  return { kind: 'running', cluster: cluster.value, isCurrent: false };
}

/** Fetches what a member with data needs to know of a peer. Resolves to undefined if that does not respond. */
export function reportOf({ peerUrls }: Member, http: RequestOptions): Promise<PeerReport | undefined> {
  const reports = peerUrls.map(async (url): Promise<PeerReport> => {
    const response = await get(url, '/members', http);
    if (response.headers[emptyHeader] !== undefined) return { kind: 'empty' };
    const clusterId = idFromHex(String(response.headers[restoredHeader] ?? '')) as ClusterId | undefined;
    if (clusterId !== undefined) return { kind: 'restored', clusterId };
    const cluster = parseCluster(response);
    if (!cluster.ok) throw new Error(cluster.why);
    if (cluster.value.members.length === 0) throw new Error('it has no list yet');
    return { kind: 'running', cluster: cluster.value };
  });
  return Promise.any(reports).catch(() => undefined);
}

/**
 * Returns the member list of another member of `own`'s cluster that runs at one of these URLs. The list is empty if
 * that member is only about to run, and undefined if there is none.
 */
export function listOfOther({ peerUrls }: Member, own: Identity, http: RequestOptions) {
  const cluster = idToHex(own.clusterId);
  const listAt = async (url: string): Promise<readonly Member[]> => {
    const response = await get(url, '/members', http);
    if (response.headers[restoredHeader] === cluster) return [];
    const running = parseCluster(response);
    if (running.ok && running.value.id === own.clusterId) return running.value.members;
    const [startingIn, memberId] = String(response.headers[startingHeader]).split('/');
    // A copy that runs on another member's machine reaches itself.
    if (startingIn === cluster && memberId !== idToHex(own.memberId)) return [];
    throw new Error('no other member responds');
  };
  return Promise.any(peerUrls.map(listAt)).catch(() => undefined);
}

export interface EarlyPorts {
  readonly unfinishedPeerHandshakes: number;
  servePeers(serve: Serve): void;
  serveMetrics(serve: Serve): void;
}

/** Bounds the memory that requests can take. Two callers are enough to prevent a start. */
const callersMax = 64;

/** Responds to peers and probes until the server takes the ports over. Returns a function that lists the callers. */
export function serveAsEmpty(
  ports: EarlyPorts,
  plannedId: ClusterId | undefined,
  isReplacing: () => boolean,
): () => readonly Caller[] {
  const headers = { [emptyHeader]: plannedId === undefined ? 'none' : idToHex(plannedId), Connection: 'close' };
  ports.serveMetrics(bodiless(({ path }, respond) => respond(probeResponse(path, isReplacing()))));
  return rejectPeers(ports, errorResponse(503, waitingText, headers));
}

/** Sends `listing` for `/members`, and `response` for every other path. Returns a function that lists the callers. */
function rejectPeers(ports: EarlyPorts, response: HttpResponse, listing = response): () => readonly Caller[] {
  const callers = new Map<MemberId, Caller>();
  const reject = bodiless(({ path }, respond) => respond(path === '/members' ? listing : response));
  ports.servePeers((exchange) => {
    const caller = callerOf(exchange.head);
    if (caller !== undefined && callers.size < callersMax) callers.set(caller.id, caller);
    return reject(exchange);
  });
  return () => [...callers.values()];
}

/** Responds to peers until a member with data serves them. Returns a function that lists the callers. */
export function serveAsStarting(ports: EarlyPorts, own: Identity, more = {}): () => readonly Caller[] {
  const headers = { [startingHeader]: `${idToHex(own.clusterId)}/${idToHex(own.memberId)}`, Connection: 'close' };
  return rejectPeers(ports, errorResponse(503, 'this member is starting', { ...headers, ...more }));
}

/** Responds to probes while a member with data waits for the cluster to record its address. */
export function serveAsMisplaced(ports: EarlyPorts): void {
  const reason = 'the member list has another address for this member';
  ports.serveMetrics(bodiless(({ path }, respond) => respond(probeResponse(path, false, reason))));
}

/**
 * Responds to peers and probes while a restored member waits. Like etcd, it lists its members, so that peers which do
 * not know the header join it. Returns a function that lists the callers.
 */
export function serveAsRestored(ports: EarlyPorts, { clusterId, stored }: StoredStart): () => readonly Caller[] {
  const headers = { [restoredHeader]: idToHex(clusterId), Connection: 'close' };
  const list = memberList({ clusterId }, stored);
  ports.serveMetrics(bodiless(({ path }, respond) => respond(probeResponse(path, false, restoredText))));
  const listing = { ...list, headers: { ...list.headers, ...headers } };
  return rejectPeers(ports, errorResponse(503, restoredText, headers), listing);
}

/** Identifies the sender of a Raft request. Returns undefined for any other request. */
export function callerOf({ path, headers }: HttpHead): Caller | undefined {
  const id = idFromHex(headers['x-server-from'] ?? '') as MemberId | undefined;
  const clusterId = idFromHex(headers['x-etcd-cluster-id'] ?? '') as ClusterId | undefined;
  if (!path.startsWith('/raft') || id === undefined || clusterId === undefined) return undefined;
  return { id, clusterId, peerUrls: headers['x-peerurls']?.split(',') ?? [] };
}

export const describeCaller = ({ id, clusterId, peerUrls }: Caller): string =>
  `member ${idToHex(id)} (${peerUrls.join(', ')}) of cluster ${idToHex(clusterId)}`;

/**
 * Serves only `/members` and hash requests during the initial corruption check. Members that start together would
 * otherwise wait for each other's hash until their timeouts.
 */
export function serveWhileComparing(ports: Pick<EarlyPorts, 'servePeers'>, serve: Serve): void {
  const busy = errorResponse(503, 'this member is comparing its data with its peers', { Connection: 'close' });
  const reject = bodiless((_, respond) => respond(busy));
  ports.servePeers((exchange) => (['/members', hashKvPath].includes(exchange.head.path) ? serve : reject)(exchange));
}

/** Responds to a health probe. Liveness passes, because a restart would not help. */
function probeResponse(path: string, isReplacing: boolean, reason = waitingText): HttpResponse {
  const page = (body: string, type = textType) => ({ status: 200, headers: { 'Content-Type': type }, body });
  if (path.startsWith('/livez')) return page('ok\n');
  if (path.startsWith('/readyz')) return errorResponse(503, reason);
  if (path === '/health') return errorResponse(503, JSON.stringify({ health: 'false', reason: 'RAFT NO LEADER' }));
  if (path !== '/metrics') return notFound;
  const gauge = (name: string, value: number) => `# TYPE ${name} gauge\n${name} ${value}\n`;
  const gauges = gauge('etcd_server_has_leader', 0) + gauge('quorate_repair_in_progress', Number(isReplacing));
  return page(gauges, 'text/plain; version=0.0.4; charset=utf-8');
}

export async function learnersMaxOf({ peerUrls }: Member, http: RequestOptions): Promise<number | undefined> {
  const response = await Promise.any(peerUrls.map((url) => get(url, repairPath, http))).catch(() => undefined);
  return (response?.status === 200 && countField(parseJson(response.body), 'learnersMax')) || undefined;
}
