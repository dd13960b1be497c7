/** Collects the status and response time of each member. */

import { performance } from 'node:perf_hooks';
import { errorText } from '../../../base/error-text.js';
import { idToHex } from '../../../base/ids.js';
import { silentLogger } from '../../../base/logger.js';
import type { Method } from '../../../base/message-table.js';
import { shellWord } from '../../../base/text/shell-word.js';
import type { CallOptions } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { clustersOf } from '../../../diagnosis/groups.js';
import type { RepairProgress } from '../../../diagnosis/repair.js';
import { thresholds } from '../../../diagnosis/thresholds.js';
import type { Vitals } from '../../../diagnosis/vitals.js';
import {
  type AlarmMember,
  AlarmType,
  clusterService,
  type Member,
  type MemberListRequest,
  type MemberListResponse,
  type StatusResponse,
} from '../../../gen/api.js';
import { fetchCluster } from '../../../net/running-cluster.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { upstreamMemberList } from '../../../proxy/grpc/member-list.js';
import { hostOf } from '../cluster/endpoints.js';
import { endpointsOf, securityOf } from '../connect.js';
import { exitCode, Failure, goErrorText, isNoResponse } from '../failure.js';
import { statusMethod } from '../member-status.js';
import type { Session } from '../session.js';
import { SlowLogin } from '../slow-login.js';
import { explainConnectFailure } from './connect-failure.js';
import type { CounterSample } from './counter-sample.js';

export interface MemberInfo {
  readonly id: bigint;
  /** The member's name, or its ID if it has no name yet. */
  readonly name: string;
  readonly isLearner: boolean;
  /** Whether the member has ever started. */
  readonly isStarted: boolean;
  readonly endpoint: string;
  readonly clientUrls?: readonly string[];
  readonly peerUrls: readonly string[];
  /** Undefined if the member did not respond. */
  readonly status: StatusResponse | undefined;
  readonly tookMs: number;
  /** The connection error, or empty after a success or a timeout. The name is part of the support bundle format. */
  readonly fault: string;
  /** Set if the member is reachable but the login timed out, so its status is unknown. */
  readonly isLoginSlow?: boolean;
  /** The member's cluster ID, if it responds on its client or peer port. */
  readonly clusterId: bigint | undefined;
  /** The fields from here on are filled in by `MetricsCollector`. */
  readonly repair?: RepairProgress | undefined;
  /** The product and version, such as `Quorate 0.5.0` or `etcd 3.6.4`. Only the metrics reveal the product. */
  readonly release?: string;
  readonly vitals?: Vitals;
  readonly counters?: CounterSample;
}

const defaultLoginTimeoutMs = 30_000;

const loginMsOf = (session: Session): number =>
  Math.max(
    session.durationMs('dial-timeout'),
    session.isGiven('command-timeout') ? session.durationMs('command-timeout') : defaultLoginTimeoutMs,
  );

function throwIfNeedsLogin(cause: unknown): void {
  if (cause instanceof EtcdError && cause.is('userEmpty'))
    throw new Failure(`${cause.text}: the cluster has auth enabled, so log in with --user=root`, exitCode.error);
}

/** Lists the members, sorted by name. This works without a leader. */
async function listAt(
  session: Session,
  { onCluster, ...options }: CallOptions & { readonly onCluster?: (id: bigint) => void },
  method: Method<MemberListRequest, MemberListResponse> = clusterService.memberList,
): Promise<readonly Member[]> {
  const request = { linearizable: false };
  const longTimeouts = { ...options, loginMs: loginMsOf(session) };
  const calls = await (method === clusterService.memberList ? session.memberCalls() : session.channel());
  const { header, members } = await calls.call(method, request, longTimeouts);
  if (header !== undefined && !isFromProxy(members)) onCluster?.(header.clusterId);
  return members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Fetches the initial member list. If no endpoint responds, the error explains the likely cause. */
export async function findMembers(session: Session, timeoutMs: number): Promise<readonly Member[]> {
  session.configure();
  const first = await listAt(session, { timeoutMs: session.durationMs('command-timeout') }).catch(
    async (cause: unknown) => {
      throwIfNeedsLogin(cause);
      throw isNoResponse(cause) ? new Failure(await explainConnectFailure(session, timeoutMs), exitCode.error) : cause;
    },
  );
  const endpoints = await endpointsOf(session);
  const { endpointsByCluster: known } = session;
  const record = (endpoint: string, id: bigint) => known.set(id, [...(known.get(id) ?? []), endpoint].sort());
  return longestList(session, endpoints.length === 1 ? [] : endpoints, timeoutMs, first, { record });
}

export async function refreshMembers(session: Session, known: readonly Member[], timeoutMs: number) {
  const endpoints = known.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
  // An advertised URL such as localhost may lead to another cluster.
  const isOurs = (list: readonly Member[]) => list.some(({ ID }) => known.some((member) => member.ID === ID));
  return longestList(session, endpoints, timeoutMs, await listAt(session, { timeoutMs }), { isOurs });
}

interface ListOptions {
  record?(endpoint: string, clusterId: bigint): void;
  isOurs?(list: readonly Member[]): boolean;
}

/** Returns the longest member list of any endpoint, because a member that was restored alone lists only itself. */
async function longestList(
  session: Session,
  endpoints: readonly string[],
  timeoutMs: number,
  first: readonly Member[],
  { record, isOurs = () => true }: ListOptions,
): Promise<readonly Member[]> {
  const list = (endpoint: string) =>
    listAt(session, { endpoint, timeoutMs, onCluster: (id) => record?.(endpoint, id) });
  const lists = await Promise.all(endpoints.map((endpoint) => list(endpoint).catch((): readonly Member[] => [])));
  const [longest] = [first, ...lists.filter(isOurs)]
    .filter((list) => !isFromProxy(list))
    .toSorted((a, b) => b.length - a.length);
  if (longest !== undefined) return longest;
  throw await proxyFailure(session, timeoutMs);
}

async function proxyFailure(session: Session, timeoutMs: number): Promise<Failure> {
  const members = await listAt(session, { timeoutMs }, upstreamMemberList).catch(() => []);
  const urls = members.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
  const advice =
    urls.length === 0
      ? 'Set --endpoints to the members themselves, for example to the endpoints that the proxy uses'
      : `Query the members directly: --endpoints=${shellWord(urls.join(','))}`;
  const text = `${session.text('endpoints')} is a proxy, which does not report the status of members. ${advice}`;
  return new Failure(text, exitCode.error);
}

/** Whether a member list came from a proxy. Proxies list themselves as members with ID 0. */
const isFromProxy = (members: readonly Member[]): boolean => members.every(({ ID }) => ID === 0n);

/** Fetches each member's status within `timeoutMs`, and probes the peer port of those that do not respond. */
export async function fetchMemberInfo(
  session: Session,
  members: readonly Member[],
  timeoutMs: number,
  { isRepeated = false } = {},
): Promise<readonly MemberInfo[]> {
  const all = await Promise.all(
    members.map(async (member) =>
      withClusterId(session, await findMember(session, member, members.length === 1, timeoutMs), timeoutMs),
    ),
  );
  if (!isRepeated) requireOneCluster(session, all);
  // Not foreign: a listed member that responds for another behind a load balancer, or a cluster at one of the user's
  // endpoints, which the diagnosis reports as a split.
  const isForeign = (each: MemberInfo) =>
    isOtherMember(each) &&
    !members.some(({ ID }) => ID === each.status?.header?.memberId) &&
    !session.endpointsByCluster.has(each.clusterId ?? 0n);
  // Keep a foreign minority for the diagnosis. Mark a foreign majority as down, or it would pass for this cluster.
  if (2 * all.filter(isForeign).length < all.filter(({ status }) => status !== undefined).length) return all;
  const fault = 'a member of another cluster answers at its client URL';
  return all.map((each) => (isForeign(each) ? { ...each, status: undefined, clusterId: undefined, fault } : each));
}

/** Fails if the endpoints reach unrelated clusters. A split among the listed members is left to the diagnosis. */
function requireOneCluster({ endpointsByCluster }: Session, members: readonly MemberInfo[]): void {
  const isListed = (id: bigint) => members.some(({ clusterId }) => clusterId === id);
  if (endpointsByCluster.size <= 1 || [...endpointsByCluster.keys()].every(isListed)) return;
  const groups = [...endpointsByCluster].map(([id, endpoints]) => `${endpoints.join()} to ${idToHex(id)}`).sort();
  throw new Failure(
    `the endpoints lead to different clusters: ${groups.join(', and ')}. Give --endpoints those of one cluster`,
    exitCode.error,
  );
}

const isOtherMember = ({ id, status }: MemberInfo): boolean => status !== undefined && status.header?.memberId !== id;

/**
 * Queries a member, trying the user's endpoints if its advertised URL, such as localhost, reaches another member. For a
 * single member, prefer the user's endpoint, because all default single-member clusters share the same IDs.
 */
async function findMember(session: Session, member: Member, isAlone: boolean, timeoutMs: number): Promise<MemberInfo> {
  const advertised = await queryMember(session, member, timeoutMs);
  if (advertised.status === undefined || !(isAlone || isOtherMember(advertised))) return advertised;
  const endpoints = await endpointsOf(session);
  if (!isOtherMember(advertised) && endpoints.every((url) => hostOf(url) === hostOf(advertised.endpoint)))
    return advertised;
  const candidates = await Promise.all(
    endpoints.map((url) => queryMember(session, { ...member, clientURLs: [url] }, timeoutMs)),
  );
  return candidates.find((each) => each.status !== undefined && !isOtherMember(each)) ?? advertised;
}

async function queryMember(session: Session, member: Member, timeoutMs: number): Promise<MemberInfo> {
  const { ID, name, isLearner, clientURLs, peerURLs } = member;
  const [endpoint = ''] = clientURLs;
  const known = {
    id: ID,
    name: name || idToHex(ID),
    isLearner,
    isStarted: name !== '',
    endpoint,
    clientUrls: clientURLs,
    peerUrls: peerURLs,
  };
  const down = { ...known, status: undefined, clusterId: undefined };
  if (endpoint === '') return { ...down, tookMs: 0, fault: 'it has not started yet' };
  const calls = await session.memberCalls();
  let startedMs = performance.now();
  const tookMs = () => performance.now() - startedMs;
  const query = () => {
    startedMs = performance.now();
    return calls.call(statusMethod, { exactQuota: true }, { endpoint, timeoutMs, loginMs: loginMsOf(session) });
  };
  try {
    const first = await query();
    // Measure again if the first call was slow, because it may have included connecting or password hashing.
    const status = tookMs() > thresholds.responseMs ? await query().catch(() => first) : first;
    return { ...known, status, tookMs: tookMs(), fault: '', clusterId: status.header?.clusterId };
  } catch (cause) {
    throwIfNeedsLogin(cause);
    const isLoginSlow = cause instanceof SlowLogin;
    return { ...down, tookMs: tookMs(), isLoginSlow, fault: isLoginSlow ? 'slow login' : reasonOf(cause, endpoint) };
  }
}

/** Extracts the cause from a connection error, without the endpoint. Returns an empty string for a timeout. */
function reasonOf(cause: unknown, endpoint: string): string {
  const [, reason = isNoResponse(cause) ? 'no answer' : goErrorText(cause)] = errorText(cause).split(`${endpoint}: `);
  // Drop the client's hint about a wrong scheme, because the member itself advertised this URL.
  return reason.startsWith('no answer')
    ? ''
    : reason.replace(/^dial .*: connect: |; the server may not speak TLS.*/g, '');
}

/** Adds the cluster ID of an unresponsive member by querying its peer port, which works without a leader. */
async function withClusterId(session: Session, info: MemberInfo, timeoutMs: number): Promise<MemberInfo> {
  const [url] = info.peerUrls;
  if (info.status !== undefined || url === undefined) return info;
  const dialing = new SecureDialing(securityOf(session).tls ?? {}, silentLogger);
  const cluster = await fetchCluster(url, { timeoutMs, dialing }).catch(() => undefined);
  return { ...info, clusterId: cluster?.ok ? cluster.value.id : undefined };
}

/** Omits the members whose address reaches another cluster, because their status describes that cluster. */
export function withoutForeign(members: readonly MemberInfo[]): readonly MemberInfo[] {
  const foreign = clustersOf(members).slice(1).flat();
  return members.filter((member) => !foreign.includes(member));
}

/** Returns all members, sorted by name. One that does not respond, or belongs to another cluster, has no status. */
export async function findMemberInfos(session: Session): Promise<MemberInfo[]> {
  session.configure();
  const timeoutMs = Math.max(2000, session.durationMs('dial-timeout'));
  const infos = await fetchMemberInfo(session, await findMembers(session, timeoutMs), timeoutMs);
  const own = withoutForeign(infos);
  return infos.map((info) => (own.includes(info) ? info : { ...info, status: undefined }));
}

/** The endpoints at which members of this cluster have responded. */
export const responsiveEndpoints = (members: readonly MemberInfo[]): readonly string[] =>
  withoutForeign(members).flatMap(({ status, endpoint }) => (status === undefined ? [] : endpoint));

/** Extracts the active alarms from the members' statuses. Unlike the alarm RPC, this works without a leader. */
export function alarmsIn(members: readonly MemberInfo[]): readonly AlarmMember[] {
  // Go's protobuf text format separates fields with either one or two spaces.
  const texts = new Set(
    withoutForeign(members)
      .flatMap(({ status }) => status?.errors ?? [])
      .map((text) => text.replaceAll(/ +/g, ' ')),
  );
  return [...texts].flatMap((text) => {
    const [, id = '0', alarm = ''] = /^(?:memberID:(\d+) )?alarm:(\w+)/.exec(text) ?? [];
    const isKnown = alarm === 'NOSPACE' || alarm === 'CORRUPT';
    return isKnown ? { memberID: BigInt(id), alarm: AlarmType[alarm] } : [];
  });
}
