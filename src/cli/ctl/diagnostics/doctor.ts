/** `quoratectl doctor`: queries every member, and reports problems and their fixes. */

import { accessSync, constants, existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { performance } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { withoutCredentials } from '../../../base/text/redact.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { backupAgesOf } from '../../../diagnosis/backups.js';
import { isFullOfWatches } from '../../../diagnosis/space.js';
import { isReplica } from '../../../diagnosis/vitals.js';
import { checkOutput, isStandardOutput, isStream } from '../../../disk/offline/output-file.js';
import type { Command } from '../../command-tree.js';
import { text } from '../../flags.js';
import { BackupApi, problemLines } from '../backup/backup-reports.js';
import { colored } from '../color.js';
import { fetchSettings, type MemberSettings } from '../config/member-settings.js';
import { connectionFlagsOf } from '../context/connection-flags.js';
import { badArguments, exitCode, Failure, goErrorText, isExpected } from '../failure.js';
import { groups } from '../groups.js';
import { fetchPage } from '../metrics.js';
import { QuorateApi } from '../quorate-api.js';
import { inSession, type Session } from '../session.js';
import { hasAuthOnOlderEtcd } from './auth-status.js';
import { clientFindings } from './client-findings.js';
import { compareData } from './data-comparison.js';
import { type ClusterObservations, diagnose, entriesBehind, stateOf } from './diagnosis.js';
import { clientCertificateExpirations } from './expirations.js';
import { backupLine, type Finding } from './finding-text.js';
import { fetchMemberInfo, findMembers, type MemberInfo, withoutForeign } from './member-info.js';
import { MetricsCollector } from './metrics-collector.js';
import { readinessFindings } from './readiness.js';
import { changeLines, settingFindings } from './setting-findings.js';
import { SupportBundle } from './support-bundle.js';
import { heavyClientLines, quotaLines, readUsage, watcherLines } from './usage-text.js';

const timeoutMsMin = 2_000;
/** Twice the default request timeout, because `/readyz` waits first for a leader and then for a read. */
const readyzMs = 14_000;
const resampleMs = 1_000;

export const doctorCommand: Command = {
  use: 'doctor',
  short: 'Diagnoses the cluster and suggests fixes',
  long: `Queries every member, reports problems and suggests fixes.

It exits with 1 if something is broken.`,
  group: groups.maintenance,
  isExtension: true,
  flags: [text('bundle', 'also write a .tar.gz for a bug report, without keys, values or secrets')],
  run: inSession(async (session) => {
    if (session.args.length > 0) throw badArguments('doctor takes no arguments');
    if (session.isGiven('bundle')) requireNewFile(session.text('bundle'));
    session.configure();
    const observed = await examine(session).catch(async (cause: unknown) => {
      // Save the bundle even if the cluster is unreachable, because that is when it is needed most.
      const isUsageError = cause instanceof Failure && cause.exitCode === exitCode.badArguments;
      if (session.isGiven('bundle') && isExpected(cause) && !isUsageError)
        await saveBundle(session, undefined, [{ level: 'broken', text: goErrorText(cause), remedy: [] }]);
      throw cause;
    });
    const { members } = observed;
    const settings = await settingsOf(session, observed);
    const findings = [
      ...(await findingsOf(session, observed)),
      ...settingFindings(settings, connectionFlagsOf(session)),
    ];
    for (const { level, text, remedy } of findings) {
      session.print([colored(level === 'broken' ? 'red' : 'yellow', text), '\n']);
      session.print(remedy.map((line) => `    ${line}\n`));
    }
    if (findings.length === 0) session.print(colored('green', `All is well with ${membersText(members.length)}.\n`));
    session.print(replicaLine(members));
    session.print(releaseLine(members));
    session.print(changeLines(settings));
    const backups = backupAgesOf(stateOf(observed));
    if (backups !== undefined) session.print(`${backupLine(backups)}\n`);
    session.print(await backupProblems(session, observed));
    session.print(await fullTenants(session, observed));
    session.print(await busyClients(session, observed));
    if (session.isGiven('bundle')) await saveBundle(session, members, findings);
    if (findings.some(({ level }) => level === 'broken')) throw new Failure('', exitCode.error);
  }),
};

function replicaLine(members: readonly MemberInfo[]): string {
  const lags = members.filter(isReplica).map((each) => `${each.name} (lag ${entriesBehind(each, members)} entries)`);
  return lags.length === 0 ? '' : `Replicas: ${visibleText(lags.join(', '))}.\n`;
}

function releaseLine(members: readonly MemberInfo[]): string {
  const releaseOf = ({ release = 'unknown' }: MemberInfo) => release;
  const groups = [...new Set(members.map(releaseOf))].map((release) => {
    const names = members.filter((member) => releaseOf(member) === release).map(({ name }) => name);
    return `${release} on ${names.join(', ')}`;
  });
  return `Releases: ${visibleText(groups.join('; '))}.\n`;
}

function requireNewFile(path: string): void {
  if (path === '' || (existsSync(path) && !isStream(path)))
    throw badArguments('--bundle needs the name of a file that does not exist yet');
  checkOutput(path);
  if (isStandardOutput(path)) throw badArguments('--bundle cannot be standard output, which receives the findings');
  if (!isStream(path)) accessSync(dirname(path), constants.W_OK);
}

/** Writes the support bundle. `members` is undefined if the member list could not be fetched. */
async function saveBundle(session: Session, members: readonly MemberInfo[] | undefined, findings: readonly Finding[]) {
  const path = session.text('bundle');
  const lines = findings.flatMap(({ level, text, remedy }) => [
    `${level}: ${text}`,
    ...remedy.map((line) => `    ${line}`),
  ]);
  const bundle = new SupportBundle(
    session,
    members,
    Math.max(timeoutMsOf(session), session.durationMs('command-timeout')),
  );
  await bundle.save(path, `${lines.join('\n') || 'All is well.'}\n`);
  for (const line of bundle.missing)
    session.output.err(`Warning: the bundle lacks ${visibleText(withoutCredentials(line))}\n`);
  session.print(
    `Saved ${visibleText(path)}. It has the names and addresses of members, but no keys, values or secrets.\n`,
  );
}

/** Only root may read the settings, and its login needs a leader. */
async function settingsOf(session: Session, { members }: ClusterObservations): Promise<readonly MemberSettings[]> {
  const own = withoutForeign(members);
  const unread = own.map((info) => ({ info, settings: undefined }));
  if (!own.some(({ status }) => status?.leader)) return unread;
  return fetchSettings(session, own, timeoutMsOf(session)).catch((cause: unknown) =>
    isExpected(cause) ? unread : Promise.reject(cause),
  );
}

/** Describes the busiest clients. Only members with a leader are queried, because logging in needs one. */
async function busyClients(session: Session, { members }: ClusterObservations): Promise<string[]> {
  const endpoints = withoutForeign(members).flatMap(({ status, endpoint }) => (status?.leader ? endpoint : []));
  if (endpoints.length === 0) return [];
  const usage = await readUsage(new QuorateApi(session, 'usage', endpoints), timeoutMsOf(session));
  const watchers = members.some(({ vitals }) => isFullOfWatches(vitals)) ? watcherLines(usage) : [];
  return [...watchers, ...heavyClientLines(usage, connectionFlagsOf(session)('quoratectl top'))];
}

async function fullTenants(session: Session, { members }: ClusterObservations): Promise<string[]> {
  const endpoints = withoutForeign(members).flatMap(({ status, vitals, endpoint }) =>
    status?.leader && vitals?.quotasUnusable !== undefined ? endpoint : [],
  );
  return endpoints.length === 0 ? [] : quotaLines(new QuorateApi(session, 'quotas', endpoints), timeoutMsOf(session));
}

/** Fetches the backup error messages, which are not in the metrics and which only root may read. */
async function backupProblems(session: Session, { members }: ClusterObservations): Promise<string[]> {
  const failing = members.filter(({ vitals }) => vitals?.backupFailing === 1 || vitals?.backupSettingsDiffer === 1);
  if (failing.length === 0) return [];
  return new BackupApi(
    session,
    failing.map(({ endpoint }) => endpoint),
  )
    .reports()
    .then(problemLines, () => []);
}

async function findingsOf(session: Session, observed: ClusterObservations): Promise<readonly Finding[]> {
  const addFlags = connectionFlagsOf(session);
  const isBroken = (findings: readonly Finding[]) => findings.some(({ level }) => level === 'broken');
  const diagnosed = diagnose(observed, addFlags);
  const readyzAt = (endpoint: string) => fetchPage(session, endpoint, '/readyz', readyzMs + timeoutMsOf(session));
  const responsive = observed.members.filter(({ status }) => status !== undefined);
  // Skip the readiness check if a failure already explains why a member is not ready.
  const findings = isBroken(diagnosed) ? diagnosed : [...(await readinessFindings(responsive, readyzAt)), ...diagnosed];
  return [...findings, ...clientFindings(withoutForeign(observed.members), addFlags, !isBroken(findings))];
}

const timeoutMsOf = (session: Session): number => Math.max(timeoutMsMin, session.durationMs('dial-timeout'));

async function examine(session: Session): Promise<ClusterObservations> {
  const timeoutMs = timeoutMsOf(session);
  const collector = new MetricsCollector(session, timeoutMs);
  const infos = await fetchMemberInfo(session, await findMembers(session, timeoutMs), timeoutMs);
  const first = { members: await collector.collect(infos), atMs: performance.now() };
  // Measuring disk latency needs a second sample, so wait for one only if the disk may be slow.
  const mayBeSlow = first.members.some(({ counters }) => (counters?.slowSyncs ?? 0) + (counters?.pending ?? 0) > 0);
  const members = mayBeSlow ? await setTimeout(resampleMs).then(() => collector.collect(infos)) : first.members;
  return {
    members,
    earlier: mayBeSlow ? [first] : [],
    data: await compareData(session, members),
    hasAuth: await hasAuthOnOlderEtcd(session, members),
    ownCertificates: await clientCertificateExpirations(session),
  };
}

const membersText = (count: number): string => (count === 1 ? 'the only member' : `all ${count} members`);
