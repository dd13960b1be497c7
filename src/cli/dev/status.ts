/** Status of the members of `quorate dev`, fetched through the client API. */
import { errorText } from '../../base/error-text.js';
import { idToHex, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { maintenanceService, type StatusResponse } from '../../gen/api.js';
import { get } from '../../net/http-client.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import type { MemberProcess } from './member-process.js';
import { clientOf } from './users.js';

/** The timeout for a status request, including the time to connect. */
const timeoutMs = 2000;
const moveTimeoutMs = 10_000;

export type MemberStatus =
  | { readonly ok: true; readonly member: MemberProcess; readonly status: StatusResponse }
  | { readonly ok: false; readonly member: MemberProcess; readonly reason: string };

export function statusesOf(members: readonly MemberProcess[]): Promise<readonly MemberStatus[]> {
  return Promise.all(members.map(statusOf));
}

async function statusOf(member: MemberProcess): Promise<MemberStatus> {
  if (member.state !== 'running') return { ok: false, member, reason: member.state };
  try {
    using client = clientOf(member.config);
    await client.logIn();
    const status = await client.call(maintenanceService.status, {}, { timeoutMs });
    return { ok: true, member, status };
  } catch (cause) {
    const what = /user name is empty|authentication failed/.test(errorText(cause))
      ? 'requires a login'
      : 'is not responding';
    return { ok: false, member, reason: `${what}: ${errorText(cause)}` };
  }
}

/**
 * Returns the member that reports itself as the leader. If no member reports its status, as after the user has enabled
 * authentication, it reads the metrics, which need no login.
 */
export async function leaderAmong(statuses: readonly MemberStatus[]): Promise<MemberProcess | undefined> {
  if (statuses.some(({ ok }) => ok)) return statuses.find((each) => each.ok && isLeader(each.status))?.member;
  const leads = await Promise.all(statuses.map(({ member }) => leadsByMetrics(member)));
  return statuses[leads.indexOf(true)]?.member;
}

async function leadsByMetrics({ state, config }: MemberProcess): Promise<boolean> {
  if (state !== 'running') return false;
  const dialing = new SecureDialing(config.certificates?.client ?? {}, silentLogger);
  const page = await get(config.clientUrl, '/metrics', { timeoutMs, dialing }).catch(() => undefined);
  return /^etcd_server_is_leader 1$/m.test(page?.body ?? '');
}

function isLeader({ header, leader }: StatusResponse): boolean {
  return leader !== noMember && leader === header?.memberId;
}

/** Transfers leadership. Returns an error message on failure. */
export async function moveLeader(from: MemberProcess, to: MemberStatus): Promise<string | undefined> {
  if (!to.ok) return `${to.member.name} ${to.reason}`;
  try {
    using client = clientOf(from.config);
    const targetID = to.status.header?.memberId ?? noMember;
    await client.call(maintenanceService.moveLeader, { targetID }, { timeoutMs: moveTimeoutMs });
    return undefined;
  } catch (cause) {
    return errorText(cause);
  }
}

const columns = ['member', 'state', 'role', 'id', 'term', 'index', 'revision', 'size', 'client'];

/** Formats a table with one line per member. */
export function statusTable(statuses: readonly MemberStatus[]): string {
  const rows = [columns, ...statuses.map(statusRow)];
  const widths = columns.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  return rows
    .map((row) =>
      row
        .map((cell, at) => cell.padEnd(widths[at] ?? 0))
        .join('  ')
        .trimEnd(),
    )
    .join('\n');
}

function statusRow(each: MemberStatus): readonly string[] {
  const { name, config } = each.member;
  if (!each.ok) return [name, each.reason, '', '', '', '', '', '', config.clientUrl];
  const { header, isLearner, leader, raftTerm, raftIndex, dbSize, errors } = each.status;
  const role = isLearner
    ? 'learner'
    : isLeader(each.status)
      ? 'leader'
      : leader === noMember
        ? 'no leader'
        : 'follower';
  const alarms = errors.filter((error) => error.includes('alarm:'));
  return [
    name,
    ['running', ...alarms].join(' '),
    role,
    idToHex(header?.memberId ?? noMember),
    String(raftTerm),
    String(raftIndex),
    String(header?.revision ?? 0),
    `${Math.ceil(dbSize / 1024)} KiB`,
    config.clientUrl,
  ];
}
