/** What each member of the cluster says about itself, and how long it takes to say it. */

import { performance } from 'node:perf_hooks';
import { faultText } from '../../../base/fault.js';
import { idToHex } from '../../../base/ids.js';
import { silentLogger } from '../../../base/logger.js';
import type { Method } from '../../../base/message-table.js';
import { shellWord } from '../../../base/shell-word.js';
import type { CallOptions } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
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
  maintenanceService,
  type StatusResponse,
} from '../../../gen/api.js';
import { clusterAt } from '../../../net/running-cluster.js';
import { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { listBehindProxy } from '../../../proxy/grpc/member-list.js';
import { endpointsOf, securityOf } from '../connect.js';
import { errorText, exitCode, Failure, isUnanswered } from '../failure.js';
import type { Session } from '../session.js';
import { SlowLogin } from '../slow-login.js';
import { explainConnectFailure } from './connect-failure.js';
import type { CounterSample } from './counter-sample.js';

export interface MemberInfo {
  readonly id: bigint;
  /** Its name, or its id if it has none yet. */
  readonly name: string;
  readonly isLearner: boolean;
  /** Whether the member has ever started. */
  readonly isStarted: boolean;
  readonly endpoint: string;
  readonly peerUrls: readonly string[];
  /** Undefined if it has not answered. */
  readonly status: StatusResponse | undefined;
  readonly tookMs: number;
  /** Why it has not answered. Empty if it is silent. */
  readonly fault: string;
  /** It answers, but has not checked the password in time, so its status is not known. */
  readonly isLoginSlow?: boolean;
  /** The cluster that it belongs to, if it answers clients, or at least other members. */
  readonly clusterId: bigint | undefined;
  /** `MetricsCollector` adds these. */
  readonly repair?: RepairProgress | undefined;
  readonly vitals?: Vitals;
  readonly counters?: CounterSample;
}

const loginMsDefault = 30_000;

const loginMsOf = (session: Session): number =>
  Math.max(
    session.durationMs('dial-timeout'),
    session.isGiven('command-timeout') ? session.durationMs('command-timeout') : loginMsDefault,
  );

function requireUser(cause: unknown): void {
  if (cause instanceof EtcdError && cause.is('userEmpty'))
    throw new Failure(`${cause.text}: the cluster has auth enabled, so log in with --user=root`, exitCode.error);
}

/** Lists the members by name. Any member can answer, even without a leader. */
async function listAt(
  session: Session,
  options: CallOptions,
  method: Method<MemberListRequest, MemberListResponse> = clusterService.memberList,
): Promise<readonly Member[]> {
  const request = { linearizable: false };
  const longTimeouts = { ...options, loginMs: loginMsOf(session) };
  const calls = await (method === clusterService.memberList ? session.memberCalls() : session.channel());
  const { members } = await calls.call(method, request, longTimeouts);
  return members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** For the first question. Without an answer, the other members are not known. */
export async function findMembers(session: Session, timeoutMs: number): Promise<readonly Member[]> {
  session.configure();
  const first = await listAt(session, { timeoutMs: session.durationMs('command-timeout') }).catch(
    async (cause: unknown) => {
      requireUser(cause);
      throw isUnanswered(cause) ? new Failure(await explainConnectFailure(session, timeoutMs), exitCode.error) : cause;
    },
  );
  const endpoints = await endpointsOf(session);
  return longestList(session, endpoints.length === 1 ? [] : endpoints, timeoutMs, first);
}

/** Asks again whom the members know that were found before. */
export async function followMembers(session: Session, known: readonly Member[], timeoutMs: number) {
  const endpoints = known.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
  return longestList(session, endpoints, timeoutMs, await listAt(session, { timeoutMs }));
}

/** Asks at all endpoints, because a member that was restored on its own knows only itself. The longest list counts. */
async function longestList(
  session: Session,
  endpoints: readonly string[],
  timeoutMs: number,
  first: readonly Member[],
): Promise<readonly Member[]> {
  const lists = await Promise.all(
    endpoints.map((endpoint) => listAt(session, { endpoint, timeoutMs }).catch((): readonly Member[] => [])),
  );
  const [longest] = [first, ...lists].filter((list) => !isOfProxy(list)).toSorted((a, b) => b.length - a.length);
  if (longest !== undefined) return longest;
  throw await proxyFailure(session, timeoutMs);
}

async function proxyFailure(session: Session, timeoutMs: number): Promise<Failure> {
  const members = await listAt(session, { timeoutMs }, listBehindProxy).catch(() => []);
  const urls = members.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
  const instead =
    urls.length === 0
      ? 'Name members with --endpoints, for example those that the proxy itself was started with'
      : `Ask the members: --endpoints=${shellWord(urls.join(','))}`;
  const text = `${session.text('endpoints')} is a proxy, which does not report the status of members. ${instead}`;
  return new Failure(text, exitCode.error);
}

/** Proxies name themselves and each other, as members without an id. */
const isOfProxy = (members: readonly Member[]): boolean => members.every(({ ID }) => ID === 0n);

/** Each member has `timeoutMs` to answer clients, and then a moment to answer as a member. */
export function infoOf(
  session: Session,
  members: readonly Member[],
  timeoutMs: number,
): Promise<readonly MemberInfo[]> {
  return Promise.all(members.map(async (member) => withCluster(session, await askMember(session, member, timeoutMs))));
}

async function askMember(session: Session, member: Member, timeoutMs: number): Promise<MemberInfo> {
  const { ID, name, isLearner, clientURLs, peerURLs } = member;
  const [endpoint = ''] = clientURLs;
  const known = {
    id: ID,
    name: name || idToHex(ID),
    isLearner,
    isStarted: name !== '',
    endpoint,
    peerUrls: peerURLs,
  };
  const silent = { ...known, status: undefined, clusterId: undefined };
  if (endpoint === '') return { ...silent, tookMs: 0, fault: 'it has not started yet' };
  const calls = await session.memberCalls();
  let beganMs = performance.now();
  const tookMs = () => performance.now() - beganMs;
  const ask = () => {
    beganMs = performance.now();
    return calls.call(maintenanceService.status, {}, { endpoint, timeoutMs, loginMs: loginMsOf(session) });
  };
  try {
    const first = await ask();
    // That may have included a login, which is slow on purpose and says nothing about the member.
    const status = calls.hasPassword && tookMs() > thresholds.answerMs ? await ask() : first;
    return { ...known, status, tookMs: tookMs(), fault: '', clusterId: status.header?.clusterId };
  } catch (cause) {
    requireUser(cause);
    const isLoginSlow = cause instanceof SlowLogin;
    return { ...silent, tookMs: tookMs(), isLoginSlow, fault: isLoginSlow ? 'slow login' : faultOf(cause, endpoint) };
  }
}

/** The reason alone, because the endpoint is known. Empty if there was no answer at all. */
function faultOf(cause: unknown, endpoint: string): string {
  const [, reason = isUnanswered(cause) ? 'no answer' : errorText(cause)] = faultText(cause).split(`${endpoint}: `);
  // The member has advertised this URL itself, so the client's guess at a wrong scheme does not apply.
  return reason.startsWith('no answer')
    ? ''
    : reason.replace(/^dial .*: connect: |; the server may not speak TLS.*/g, '');
}

/**
 * Finds out to which cluster a member belongs that does not answer. Members answer each other before they serve clients,
 * for which they need a leader.
 */
async function withCluster(session: Session, facts: MemberInfo): Promise<MemberInfo> {
  const [url] = facts.peerUrls;
  if (facts.status !== undefined || url === undefined) return facts;
  const dialing = new SecureDialing(securityOf(session).tls ?? {}, silentLogger);
  const asked = await clusterAt(url, { timeoutMs: peerTimeoutMs, dialing }).catch(() => undefined);
  return { ...facts, clusterId: asked?.ok ? asked.value.id : undefined };
}

const peerTimeoutMs = 1_000;

/** The alarms that are raised, as the members repeat them with their state. So they are known without a leader too. */
export function alarmsIn(members: readonly MemberInfo[]): readonly AlarmMember[] {
  // Servers built from Go put one space between the fields, or two.
  const texts = new Set(
    members.flatMap(({ status }) => status?.errors ?? []).map((text) => text.replaceAll(/ +/g, ' ')),
  );
  return [...texts].flatMap((text) => {
    const [, id = '0', alarm = ''] = /^(?:memberID:(\d+) )?alarm:(\w+)/.exec(text) ?? [];
    const isKnown = alarm === 'NOSPACE' || alarm === 'CORRUPT';
    return isKnown ? { memberID: BigInt(id), alarm: AlarmType[alarm] } : [];
  });
}
