/** Examines a running cluster for `migrate check`, using read-only requests. */

import { quotaBytesDefault } from '../../apply/quota.js';
import { errorText } from '../../base/error-text.js';
import { silentLogger } from '../../base/logger.js';
import { fieldOf, parseJson } from '../../base/text/json.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { minClusterVersion } from '../../base/version.js';
import { compareVersions, parseVersion, shortVersion, versionText } from '../../cluster/version.js';
import { authService } from '../../gen/api.js';
import { get, type HttpClientResponse } from '../../net/http-client.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { errors } from '../../wire/errors.js';
import { decodeFailure, failureText } from '../../wire/proto/failure.js';
import { securityOf } from '../ctl/connect.js';
import { hasAuthOnOlderEtcd } from '../ctl/diagnostics/auth-status.js';
import { compareData } from '../ctl/diagnostics/data-comparison.js';
import { diagnose } from '../ctl/diagnostics/diagnosis.js';
import { fetchMemberInfo, findMembers, type MemberInfo } from '../ctl/diagnostics/member-info.js';
import { goErrorText, isExpected } from '../ctl/failure.js';
import { fetchMetrics } from '../ctl/metrics.js';
import type { Session } from '../ctl/session.js';
import {
  accountFindings,
  type CheckResult,
  type Cluster,
  type Finding,
  isOlder,
  membershipFindings,
  note,
  obstacle,
  quotaFindings,
  type UserOrRole,
  unchecked,
} from './findings.js';
import { invalidNameFinding, olderEtcdFindings } from './incompatibilities.js';

/** What a member reports over HTTP. */
interface HttpInfo {
  readonly member: MemberInfo;
  readonly isQuorate: boolean;
  readonly clusterVersion: string | undefined;
  readonly quotaBytes: number;
  /** `hidden`: the member does not serve the v2 API, but may have stored keys while it did. */
  readonly v2: 'none' | 'some' | 'hidden';
  readonly error: string | undefined;
}

const rootRemedy = 'Run as root: --user=root, or a certificate of a user with that role.';
const isAuthError = (text: string) => text === errors.permissionDenied.text || text === errors.userEmpty.text;

export interface Expected {
  /** The value of `--quota-backend-bytes` that the members will get, if it is known. */
  readonly quotaBytes: number | undefined;
  /** The etcd version that a rollback is prepared for, such as `3.5`, or an empty string. */
  readonly etcdVersion: string;
}

export async function examineCluster(session: Session, { quotaBytes, etcdVersion }: Expected): Promise<CheckResult> {
  session.configure();
  const timeoutMs = session.durationMs('command-timeout');
  const members = await fetchMemberInfo(session, await findMembers(session, timeoutMs), timeoutMs);
  const denied = members.find(({ fault }) => isAuthError(fault));
  if (denied !== undefined)
    return {
      cluster: undefined,
      findings: [unchecked(`${denied.name} denied the request: ${denied.fault}.`, rootRemedy)],
    };
  const reachable = members.filter(({ status }) => status !== undefined);
  const infos = await Promise.all(reachable.map((member) => fetchHttpInfo(session, member)));
  const health = await healthFindings(session, members);
  const hasQuorum = reachable.some(({ status }) => status?.leader !== 0n);
  const listed = session.isGiven('members')
    ? [...membershipFindings(members, session.text('members')), ...lowerQuotaFindings(infos, quotaBytes)]
    : [];
  const versions = members.map(({ name, status }) => ({ name, version: status?.version }));
  const findings = [
    ...listed,
    ...otherVersionFindings(infos, etcdVersion),
    ...health,
    ...olderEtcdFindings(versions, await hasAuthOnOlderEtcd(session, members)),
    ...httpFindings(infos),
    ...(hasQuorum ? await accountsFindings(session) : []),
  ];
  return { cluster: clusterOf(members, infos), findings };
}

function otherVersionFindings(infos: readonly HttpInfo[], expected: string): Finding[] {
  const versions = new Map<string, string>();
  for (const { member, isQuorate, error } of infos)
    if (!isQuorate && error === undefined) versions.set(shortVersion(member.status?.version ?? ''), member.name);
  const [found = expected] = versions.keys();
  if (expected === '' || (versions.size <= 1 && found === expected)) return [];
  const running = [...versions].map(([version, name]) => `${name} runs etcd ${version}`).join(' and ');
  return [
    obstacle(
      `${running}, but the way back is prepared for ${expected}.`,
      versions.size > 1
        ? 'Going back runs one image on all pods. Have them all run the same version, and get the values again.'
        : `Get the values again, with --etcd-version=${found}, because their pod template may be outdated too.`,
    ),
  ];
}

/** Reports a planned quota below the current one, because a single member's NOSPACE blocks writes cluster-wide. */
function lowerQuotaFindings(infos: readonly HttpInfo[], configured = -1): Finding[] {
  const planned = configured || quotaBytesDefault;
  const current = Math.max(...infos.map(({ quotaBytes }) => quotaBytes));
  if (planned < 0 || planned >= current) return [];
  return [
    obstacle(`The quota would drop from ${current} to ${planned} bytes.`, 'Give the new members the same quota.'),
  ];
}

function clusterOf(members: readonly MemberInfo[], infos: readonly HttpInfo[]): Cluster {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const [lowest] = statuses.flatMap(({ version }) => parseVersion(version) ?? []).sort(compareVersions);
  return {
    members: members.map(({ id, name, isLearner }) => ({
      id,
      name,
      isLearner,
      isLeader: statuses.some(({ leader }) => leader === id),
      isMoved: infos.some(({ member, isQuorate }) => member.id === id && isQuorate),
    })),
    version: infos.find((each) => each.clusterVersion)?.clusterVersion ?? (lowest && versionText(lowest)),
    hasV2Data: infos.some(({ v2 }) => v2 === 'some'),
    downgradeTo: statuses.find(({ downgradeInfo }) => downgradeInfo?.enabled)?.downgradeInfo?.targetVersion,
  };
}

/** Reports everything that `doctor` considers broken as an obstacle, because migrating takes another member down. */
async function healthFindings(session: Session, members: readonly MemberInfo[]): Promise<Finding[]> {
  // etcd learners reject hash requests.
  const data = await compareData(
    session,
    members.filter(({ isLearner }) => !isLearner),
  );
  const broken = diagnose({ members, data }).filter(({ level }) => level === 'broken');
  return [
    ...broken.map(({ text, remedy }) => obstacle(text, ...remedy)),
    ...members
      .filter(({ isStarted }) => !isStarted)
      .map(({ name }) =>
        obstacle(
          `${name} was added, but has never started.`,
          `Start it, or remove it if the others have a quorum: ${shellCommand('quoratectl member remove', name)}`,
        ),
      ),
    ...data.unknown.map(({ member, error }) =>
      unchecked(
        `The data of ${member.name} could not be compared: ${error}.`,
        isAuthError(error) ? rootRemedy : 'Retry with a longer timeout: --command-timeout=5m',
      ),
    ),
  ];
}

async function fetchHttpInfo(session: Session, member: MemberInfo): Promise<HttpInfo> {
  const timeoutMs = session.durationMs('command-timeout');
  const dialing = new SecureDialing(securityOf(session).tls ?? {}, silentLogger);
  const getPage = (path: string) => get(member.endpoint, path, { timeoutMs, dialing });
  const quotaBytes = member.status?.dbSizeQuota ?? 0;
  try {
    const version = await getPage('/version');
    if (version.status !== 200) throw new Error(`/version returned status ${version.status}`);
    const metric = await fetchMetrics(session, member.endpoint, timeoutMs);
    const reported = valueAt(version, 'etcdcluster');
    return {
      member,
      isQuorate: metric('quorate_heap_used_bytes') !== undefined,
      clusterVersion: typeof reported === 'string' && isOlder(minClusterVersion, reported) ? reported : undefined,
      // Before 3.6, etcd reports its quota only as a metric.
      quotaBytes: quotaBytes || (metric('etcd_server_quota_backend_bytes') ?? 0),
      v2: isOlder(member.status?.version, '3.6.0') ? await v2DataAt(getPage) : 'none',
      error: undefined,
    };
  } catch (cause) {
    return { member, isQuorate: false, clusterVersion: undefined, quotaBytes, v2: 'none', error: errorText(cause) };
  }
}

const valueAt = ({ body }: HttpClientResponse, ...path: string[]): unknown =>
  path.reduce<unknown>(fieldOf, parseJson(body));

async function v2DataAt(getPage: (path: string) => Promise<HttpClientResponse>): Promise<HttpInfo['v2']> {
  const keys = await getPage('/v2/keys/');
  if (keys.status === 404) return 'hidden';
  // The v2 API asks for a password only if it has users.
  if (keys.status === 401 || valueAt(keys, 'node', 'nodes') !== undefined) return 'some';
  if (keys.status !== 200) throw new Error(`/v2/keys/ returned status ${keys.status}`);
  const users = await getPage('/v2/auth/users');
  const listed = valueAt(users, 'users');
  if (users.status === 401 || (Array.isArray(listed) && listed.length > 0)) return 'some';
  // Listings leave out keys that begin with an underscore, and deleted keys may still be in the log.
  return Number(keys.headers['x-etcd-index']) > 0 ? 'hidden' : 'none';
}

function httpFindings(infos: readonly HttpInfo[]): Finding[] {
  const findings = infos.flatMap(({ member: { name, status }, quotaBytes, error }) => [
    ...quotaFindings(name, status?.dbSizeInUse ?? 0, quotaBytes),
    ...(error === undefined
      ? []
      : [unchecked(`${name} did not report its version, quota and v2 keys over HTTP: ${error}.`, offlineRemedy)]),
  ]);
  const etcdMembers = infos.filter(({ isQuorate }) => !isQuorate);
  const versions = new Set(etcdMembers.map(({ member }) => shortVersion(member.status?.version ?? '')));
  if (versions.size > 1)
    findings.push(
      note(`The members run etcd ${[...versions].sort().join(' and ')}. The cluster keeps the lower version.`),
    );
  if (infos.some(({ v2 }) => v2 === 'hidden') && !infos.some(({ v2 }) => v2 === 'some')) {
    const text =
      'No v2 keys are served. If the data directory still holds any, Quorate will refuse to start and leave it unchanged.';
    findings.push(note(text, offlineRemedy));
  }
  return findings;
}

const offlineRemedy = 'To be sure, stop a member and run: quoratectl migrate check --data-dir DIR';

async function accountsFindings(session: Session): Promise<Finding[]> {
  const findings: Finding[] = [];
  /** Reports a name that is not UTF-8, which makes its response undecodable. */
  const checkNames = <Response>(kind: UserOrRole['kind'], call: Promise<Response>) =>
    call.catch((cause: unknown) => {
      if (!errorText(cause).includes(failureText(decodeFailure.invalidUtf8))) throw cause;
      const found = invalidNameFinding(kind);
      if (!findings.some(({ text }) => text === found.text)) findings.push(found);
      return undefined;
    });
  try {
    for (const name of (await checkNames('user', session.call(authService.userList, {})))?.users ?? []) {
      const roles = (await checkNames('role', session.call(authService.userGet, { name })))?.roles ?? [];
      const grantedBytes = sum(roles.map((role) => Buffer.byteLength(role)));
      findings.push(...accountFindings({ kind: 'user', name, grantedBytes }));
    }
    for (const name of (await checkNames('role', session.call(authService.roleList, {})))?.roles ?? []) {
      const { perm } = await session.call(authService.roleGet, { role: name });
      const grantedBytes = sum(perm.map(({ key, rangeEnd }) => key.length + rangeEnd.length));
      findings.push(...accountFindings({ kind: 'role', name, grantedBytes }));
    }
  } catch (cause) {
    if (!isExpected(cause)) throw cause;
    const error = goErrorText(cause);
    findings.push(
      unchecked(`The users and roles could not be read: ${error}.`, ...(isAuthError(error) ? [rootRemedy] : [])),
    );
  }
  return findings;
}

const sum = (sizes: readonly number[]) => sizes.reduce((total, size) => total + size, 0);
