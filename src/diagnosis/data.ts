/** Rules about data integrity: members that differ, damaged files, and repairs. */
import { broken, type Finding, risky } from './finding.js';
import { compareHashes } from './hash-comparison.js';
import { memberValues } from './member-values.js';
import { repairAdvice } from './repair.js';
import { type ClusterState, type MemberState, type Members, namesOf, revisionOf } from './state.js';

export function dataFindings({ members, data, alarms }: ClusterState): Finding[] {
  if (data === undefined) return [];
  // A member may have been replaced since the comparison.
  const withIds = (ids: readonly string[]) => members.filter(({ id }) => ids.includes(id));
  const groups = data.groups.map(withIds).filter(({ length }) => length > 0);
  const result = compareHashes(
    members.map((member) => {
      const group = groups.findIndex((each) => each.includes(member));
      return { ...member, isCopy: member.vitals?.isCopy === 1, hash: group < 0 ? undefined : group };
    }),
  );
  // Do not overrule members that found no majority. Only they may know whose data is a copy.
  const isUndecided = alarms.some(({ alarm, member }) => alarm === 'CORRUPT' && namesNoMember(member));
  const right = result.kind === 'majority' && !isUndecided ? groups[result.hash] : undefined;
  const findings: Finding[] = [];
  if (right === undefined && groups.length > 1)
    findings.push(broken('splitData', { groups: groups.map(namesOf).join(' | ') }));
  for (const wrong of groups) if (right !== undefined && wrong !== right) findings.push(minorityFinding(wrong, right));
  for (const fault of new Set(data.unknown.map((each) => each.error))) {
    const ids = data.unknown.filter((each) => each.error === fault).map(({ member }) => member);
    const isDenied = /permission denied|user name is empty/.test(fault);
    const conditions = { isDenied: Number(isDenied), isLate: Number(!isDenied) };
    findings.push(risky('notCompared', { names: namesOf(withIds(ids)), fault, ...conditions }));
  }
  return findings;
}

const minorityFinding = (wrong: Members, right: Members): Finding => ({
  ...broken('otherData', { name: namesOf(wrong), others: namesOf(right) }),
  members: wrong,
  stepValues: wrong.map(memberValues),
});

/** An alarm with ID 0 means that the members found no majority. */
const namesNoMember = (id: string): boolean => /^0+$/.test(id);

/** A CORRUPT alarm. Its member may have been removed since. */
function corruptFinding(id: string, members: Members): Finding {
  const named = members.filter((member) => member.id === id);
  const variant = namesNoMember(id) ? 'undecided' : undefined;
  return { ...broken('corrupt', { name: named[0]?.name ?? id }), members: named, variant };
}

export function integrityFindings({ members, alarms }: ClusterState): Finding[] {
  // An alarm raised for a history conflict does not identify the wrong member.
  const hasConflict = members.some(({ repair }) => repair?.conflict);
  const hasAlarm = alarms.some(({ alarm }) => alarm === 'CORRUPT');
  const corrupt = alarms
    .filter(({ alarm }) => alarm === 'CORRUPT' && !hasConflict)
    .map(({ member }) => corruptFinding(member, members));
  return [...corrupt, ...members.flatMap((member) => damageFindings(member, members, hasAlarm))];
}

function damageFindings(member: MemberState, members: Members, hasAlarm: boolean): Finding[] {
  const { name, responds, repair, behindEntries = 0, vitals: { damagedFiles = 0 } = {} } = member;
  if (repair === undefined)
    return [
      ...(damagedFiles > 0 ? [risky('damaged', { name, n: damagedFiles })] : []),
      ...(member.vitals?.hasDifferingFiles === 1 ? [risky('writesSetAside', { name })] : []),
    ];
  if (repair.conflict !== undefined) {
    const others = revisionOf(members.filter((other) => other !== member));
    // A replica raises no alarm.
    const kind = member.isLearner && !hasAlarm ? 'learnerDiverged' : 'diverged';
    return [broken(kind, { name, alarm: 'CORRUPT', own: String(repair.conflict.revision), others: String(others) })];
  }
  const { phase, detail, receivedBytes, shortage } = repair;
  const totalBytes = Math.max(receivedBytes, ...members.map(({ database }) => database?.inUseBytes ?? 0));
  // The member needs space for the received database, and for the value files that it builds from it.
  if (shortage !== undefined)
    return [
      broken('repairNoSpace', {
        name,
        ...shortage,
        neededBytes: 2 * totalBytes,
        dataBytes: totalBytes,
        revision: String(revisionOf(members)),
      }),
    ];
  const values = { name, detail, receivedBytes, totalBytes, n: behindEntries };
  return [{ kind: repairAdvice[phase], level: responds ? 'risky' : 'broken', values }];
}
