/** The rule about clock skew. Each Quorate member measures the clocks of its peers, including etcd members. */
import { type Finding, risky } from './finding.js';
import { type MemberState, type Members, namesOf } from './state.js';
import { thresholds } from './thresholds.js';

export function clockFindings(members: Members): Finding[] {
  const disagreements = disagreementsOf(members);
  const most = Math.max(0, ...disagreements.values());
  // Blame the clocks that disagree with the most others. Skip members that the backup rules already report.
  const wrong = members.filter(
    (member) => most > 0 && disagreements.get(member) === most && member.vitals?.backupClockDiffers !== 1,
  );
  return wrong.length === 0 ? [] : [risky('clockDiffers', { name: namesOf(wrong) })];
}

/** Counts, for each member, the clocks that differ from its own. Uses the member with the most clock offsets. */
function disagreementsOf(members: Members): Map<MemberState, number> {
  const [offsets = []] = members.map((observer) => offsetsFrom(observer, members)).sort((a, b) => b.length - a.length);
  const differingFrom = (seconds: number) =>
    offsets.filter(([, other]) => Math.abs(other - seconds) > thresholds.clockSeconds).length;
  return new Map(offsets.map(([member, seconds]) => [member, differingFrom(seconds)]));
}

function offsetsFrom(observer: MemberState, members: Members): (readonly [MemberState, seconds: number])[] {
  return members.flatMap((member) => {
    const seconds = member === observer ? 0 : observer.vitals?.clockOffsets?.[member.id];
    return seconds === undefined ? [] : [[member, seconds] as const];
  });
}
