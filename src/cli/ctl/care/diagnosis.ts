/**
 * Finds what is wrong with a cluster, and which command mends it.
 *
 * The most urgent comes first: members that are gone, then alarms, then what will become a problem.
 */

import { printBytes } from '../../../base/go-text.js';
import { idToHex } from '../../../base/ids.js';
import { withoutCredentials } from '../../../base/open-arguments.js';
import { shellWord } from '../../../base/shell-word.js';
import { joinedVersionMin } from '../../../base/version.js';
import { visibleText } from '../../../base/visible-text.js';
import { keptVersion } from '../../../cluster/version.js';
import { AlarmType } from '../../../gen/api.js';
import { errors } from '../../../wire/errors.js';
import type { Comparison } from './data-comparison.js';
import { alarmsIn, type MemberFacts } from './member-facts.js';
import { clustersOf, majorityOf } from './member-groups.js';

export interface Finding {
  /** `broken`: something does not work now. `risky`: it works, but not for long, or not after the next failure. */
  readonly level: 'broken' | 'risky';
  readonly text: string;
  /** Commands, or what to do, one in each line. */
  readonly remedy: readonly string[];
}

/** Followers apply entries some moments after the leader. */
const lagMax = 1_000;
const fullShare = 0.8;
const wastedShare = 0.5;
/** Small databases are not worth defragmenting. */
const wastedBytesMin = 100e6;
const slowMs = 500;

export interface Examined {
  readonly members: readonly MemberFacts[];
  /** Undefined if nobody has compared it. */
  readonly data?: Comparison;
}

/** Names, URLs and versions are whatever the members say, so the texts are made safe to show. */
export function diagnose(examined: Examined): readonly Finding[] {
  const shown = (line: string) => visibleText(withoutCredentials(line));
  return findingsOf(examined).map(({ level, text, remedy }) => ({
    level,
    text: shown(text),
    remedy: remedy.map(shown),
  }));
}

function findingsOf({ members, data }: Examined): readonly Finding[] {
  const clusters = clustersOf(members);
  const most = majorityOf(clusters, members);
  if (clusters.length > 1 && most === undefined)
    return [
      splitFinding(clusters),
      ...members.filter(({ clusterId }) => clusterId === undefined).flatMap((member) => absence(member, false)),
    ];
  const strangers = clusters.slice(1).flat();
  const own = members.filter((member) => !strangers.includes(member));
  const { up, needed } = quorumOf(members, own);
  return [
    ...quorumFindings(members, own),
    ...strangers.flatMap(strangerFinding),
    ...own.flatMap((member) => absence(member, up >= needed)),
    ...(data === undefined ? [] : dataFindings(data, members)),
    ...alarmFindings(own),
    ...leaderFindings(own),
    ...spaceFindings(own),
    ...own.flatMap((member) => stateFindings(member, own)),
    ...versionFindings(own),
  ];
}

const isUp = ({ status }: MemberFacts) => status !== undefined;
const namesOf = (members: readonly MemberFacts[]) => members.map(({ name }) => name).join(', ');

/** `own` are those that do not belong to another cluster. */
function quorumOf(members: readonly MemberFacts[], own: readonly MemberFacts[]) {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const up = own.filter((member) => isUp(member) && !member.isLearner).length;
  return { voters, up, needed: Math.floor(voters.length / 2) + 1 };
}

function quorumFindings(members: readonly MemberFacts[], own: readonly MemberFacts[]): Finding[] {
  const { voters, up, needed } = quorumOf(members, own);
  const count = `${up} of ${voters.length} voting members answer`;
  if (up < needed) {
    const remedy = ['Start the members that are missing.', 'If their disks are lost, see docs/recovery.md.'];
    return [{ level: 'broken', text: `${count}, and ${needed} are needed: nothing can be written.`, remedy }];
  }
  if (up === needed && up < voters.length)
    return [{ level: 'risky', text: `${count}: if one more fails, nothing can be written.`, remedy: [] }];
  if (voters.length === 2 && members.length === 2) {
    const text = 'A cluster of two fails when either member does. Three can lose one.';
    return [{ level: 'risky', text, remedy: ['quoratectl member add NAME --peer-urls=URL --learner'] }];
  }
  return [];
}

/** Without a quorum, no member can be removed, and those that are missing may have changes that the others lack. */
function absence(member: MemberFacts, hasQuorum: boolean): Finding[] {
  const { name, id, status, isStarted, endpoint, fault, clusterId } = member;
  if (status !== undefined) return [];
  const remove = `quoratectl member remove ${idToHex(id)}`;
  if (!isStarted) {
    const text = `${name} was added, but has never started.`;
    return [{ level: 'risky', text, remedy: [`Start it, or take it back: ${remove}`] }];
  }
  if (clusterId !== undefined) {
    // If others were restored on their own, this member can be the last that has what they forgot.
    const remedy = [
      'If it has just started, wait. Otherwise, look at its log.',
      'Keep its data until you know why: it may have changes that the others have lost.',
    ];
    return [{ level: 'broken', text: `${name} runs, but does not serve clients at ${endpoint}.`, remedy }];
  }
  const isSilent = fault === '';
  const text = `${name} does not answer${endpoint && ` at ${endpoint}`}${isSilent ? '' : `: ${fault}`}.`;
  const first = isSilent
    ? 'Look at its machine, its network and its log.'
    : 'Start it. If it stops again, look at its log.';
  return [{ level: 'broken', text, remedy: hasQuorum ? [first, `Only if its disk is lost: ${remove}`] : [first] }];
}

function splitFinding(clusters: readonly (readonly MemberFacts[])[]): Finding {
  const text = `The members belong to different clusters: ${clusters.map(namesOf).join(' | ')}. This happens when only some members are restored from a backup.`;
  const remedy = ['Before you delete any data, find out who has what you want to keep: see docs/recovery.md'];
  return { level: 'broken', text, remedy };
}

/** Members of different clusters never work together, so this one does no harm. */
function strangerFinding(member: MemberFacts): Finding[] {
  const text = `${member.name} runs, but as a member of another cluster. This happens when only some members are restored from a backup.`;
  return [{ level: 'broken', text, remedy: replacement(member) }];
}

function dataFindings({ groups, unknown }: Comparison, members: readonly MemberFacts[]): Finding[] {
  const findings: Finding[] = [];
  const most = majorityOf(groups, members);
  if (most !== undefined)
    for (const others of groups.slice(1)) {
      const text = `${namesOf(others)} has other data than ${namesOf(most)}, and clients read one or the other. Was it restored from a backup, while the others kept their data?`;
      const remedy = others.flatMap((member) => [
        `First look for changes that only ${member.name} has: quoratectl get KEY --consistency=s --endpoints=${shellWord(member.endpoint)}`,
        ...replacement(member),
      ]);
      findings.push({ level: 'broken', text, remedy });
    }
  else if (groups.length > 1) {
    const text = `The members have different data, and clients read one or the other: ${groups.map(namesOf).join(' | ')}.`;
    const compare = 'Compare what they have: quoratectl get KEY --consistency=s --endpoints=...';
    findings.push({ level: 'broken', text, remedy: [compare, 'Replace those that are wrong: see docs/recovery.md'] });
  }
  for (const fault of new Set(unknown.map((each) => each.fault))) {
    const names = namesOf(unknown.filter((each) => each.fault === fault).map(({ member }) => member));
    const text = `The data of ${names} could not be compared: ${fault}.`;
    const isDenied = fault === errors.permissionDenied.text || fault === errors.userEmpty.text;
    const remedy = isDenied
      ? 'Ask as root: quoratectl doctor --user=root'
      : 'Give it more time: quoratectl doctor --command-timeout=5m';
    findings.push({ level: 'risky', text, remedy: [remedy] });
  }
  return findings;
}

const replacement = ({ id, name, peerUrls }: MemberFacts): string[] => [
  `Replace it: quoratectl member remove ${idToHex(id)}`,
  `Move its data directory away, and keep it until you miss nothing. Then: quoratectl member add ${shellWord(name)} --peer-urls=${shellWord(peerUrls.join(','))}`,
  'Start it with --initial-cluster-state=existing',
];

function alarmFindings(members: readonly MemberFacts[]): Finding[] {
  return alarmsIn(members).map(({ memberID, alarm }): Finding => {
    const name = members.find(({ id }) => id === memberID)?.name ?? idToHex(memberID);
    const disarm = 'quoratectl alarm disarm';
    if (alarm === AlarmType.NOSPACE) {
      const remedy = [...needOfSpace(members), compaction(members), 'quoratectl defrag --cluster', disarm];
      return { level: 'broken', text: `The database of ${name} is full: the cluster refuses writes.`, remedy };
    }
    const text = `${name} has other data than the rest of the cluster, which refuses writes.`;
    const compare = 'quoratectl endpoint hashkv --cluster';
    return { level: 'broken', text, remedy: [compare, 'Replace the member whose hash differs.', disarm] };
  });
}

/** Nobody knows how much of the data are old revisions. Only they go with a compaction. */
function needOfSpace(members: readonly MemberFacts[]): readonly string[] {
  if (!members.some((member) => usedShareOf(member) >= fullShare)) return [];
  return [
    'First delete keys that nobody needs, or raise --quota-backend-bytes on all members. A compaction drops only old revisions.',
    'After deletions, run quoratectl doctor again, because the next command needs the new revision.',
  ];
}

const usedShareOf = ({ status }: MemberFacts) => (status?.dbSizeQuota ? status.dbSizeInUse / status.dbSizeQuota : 0);

function leaderFindings(members: readonly MemberFacts[]): Finding[] {
  const lost = members.filter(({ status }) => status?.leader === 0n);
  if (lost.length === 0) return [];
  const remedy = ['Check that the members reach each other at their peer URLs: quoratectl member list --consistency=s'];
  return [{ level: 'broken', text: `No leader is known to ${namesOf(lost)}.`, remedy }];
}

/** All members have about the same amount of data. */
function spaceFindings(members: readonly MemberFacts[]): Finding[] {
  const [fullest] = members.toSorted((a, b) => usedShareOf(b) - usedShareOf(a));
  const isFull = alarmsIn(members).some(({ alarm }) => alarm === AlarmType.NOSPACE);
  if (isFull || fullest?.status === undefined || usedShareOf(fullest) < fullShare) return [];
  const { dbSizeInUse, dbSizeQuota } = fullest.status;
  const text = `The database of ${fullest.name} has ${printBytes(dbSizeInUse)} of ${printBytes(dbSizeQuota)}. When it is full, the cluster refuses writes.`;
  const remedy = [
    `Drop old revisions: ${compaction(members)}`,
    'If that is not enough, delete keys that nobody needs, and do it again. Or raise --quota-backend-bytes on all members.',
  ];
  return [{ level: 'risky', text, remedy }];
}

const compaction = (members: readonly MemberFacts[]): string =>
  `quoratectl compaction ${Math.max(...members.map(({ status }) => status?.header?.revision ?? 0))}`;

function stateFindings({ name, endpoint, status, tookMs }: MemberFacts, members: readonly MemberFacts[]): Finding[] {
  if (status === undefined) return [];
  const findings: Finding[] = [];
  const risky = (text: string, ...remedy: string[]) => findings.push({ level: 'risky', text, remedy });
  const lag = Math.max(...members.map((each) => each.status?.raftIndex ?? 0)) - status.raftAppliedIndex;
  if (lag > lagMax) risky(`${name} is ${lag} entries behind.`, 'Look at its disk and network, and at its log.');
  const { dbSize, dbSizeInUse } = status;
  if (dbSize > wastedBytesMin && dbSize - dbSizeInUse > dbSize * wastedShare)
    risky(
      `${printBytes(dbSize - dbSizeInUse)} of the file of ${name} are empty.`,
      `quoratectl defrag --endpoints ${shellWord(endpoint)}`,
    );
  if (tookMs > slowMs) risky(`${name} took ${Math.round(tookMs)} ms to answer.`);
  return findings;
}

function versionFindings(members: readonly MemberFacts[]): Finding[] {
  const versions = new Set(members.flatMap(({ status }) => (status === undefined ? [] : [status.version])));
  const findings: Finding[] = [];
  if (versions.size > 1) {
    const text = `The members have different versions: ${[...versions].sort().join(', ')}.`;
    findings.push({ level: 'risky', text, remedy: ['Finish the upgrade.'] });
  }
  const target = members.find(({ status }) => status?.downgradeInfo?.enabled)?.status?.downgradeInfo?.targetVersion;
  if (target !== undefined) {
    const remedy = [`Replace the members by version ${target}, or: quoratectl downgrade cancel`];
    findings.push({ level: 'risky', text: `A downgrade to ${target} has begun.`, remedy });
  }
  return [...findings, ...(versions.size === 1 ? moveFindings(members) : [])];
}

/** The version of the stored data follows that of the cluster, and 3.5 has none. */
function moveFindings(members: readonly MemberFacts[]): Finding[] {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const [kept, ...others] = statuses.map(({ version, storageVersion, downgradeInfo }) =>
    keptVersion(version, undefined) === undefined
      ? keptVersion(storageVersion || joinedVersionMin, downgradeInfo)
      : undefined,
  );
  // A new cluster has no version until all members have answered.
  if (kept === undefined || statuses.length < members.length || others.includes(undefined)) return [];
  const text = `The move from etcd ${kept} is not final: the cluster keeps that version, so its members can still go back.`;
  return [{ level: 'risky', text, remedy: ['When you are sure to stay: quoratectl migrate finalize'] }];
}
