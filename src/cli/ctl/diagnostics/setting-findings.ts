/** Finds the differences between the members' settings that clients or the data would suffer from. */
import { printBytes } from '../../../base/text/go-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { isClientName, retentionSetting } from '../../../diagnosis/settings.js';
import { isReplica } from '../../../diagnosis/vitals.js';
import { changeText, groupsOf, type MemberSettings, valueAt } from '../config/member-settings.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import { quotaOf } from './diagnosis.js';
import type { Finding } from './finding-text.js';

interface Comparison {
  readonly flag: string;
  readonly impact: string;
  /** Read replicas never lead or vote, so they may differ. */
  readonly onlyVoters?: true;
  /** What must be equal, if that is not the flag's value. */
  readonly textOf?: (member: MemberSettings, value: string | undefined) => string | undefined;
}

const requestImpact = 'The same request succeeds or fails depending on the member.';
const electionImpact = 'Members may start needless elections.';

const comparisons: readonly Comparison[] = [
  {
    flag: retentionSetting,
    impact: "The leader's applies to all, so a change of leader can delete history that you expect to keep.",
    onlyVoters: true,
  },
  {
    flag: 'quota-backend-bytes',
    impact: 'The smallest stops the writes of the whole cluster.',
    onlyVoters: true,
    // The flag's default depends on how the cluster was created.
    textOf: ({ info }) =>
      info.vitals?.hasNoQuota === 1 ? 'none' : quotaOf(info) ? printBytes(quotaOf(info)) : undefined,
  },
  { flag: 'max-request-bytes', impact: requestImpact },
  { flag: 'max-txn-ops', impact: requestImpact },
  { flag: 'heartbeat-interval', impact: electionImpact, onlyVoters: true },
  { flag: 'election-timeout', impact: electionImpact, onlyVoters: true },
  {
    flag: 'auth-token',
    impact: "Members reject each other's tokens.",
    textOf: (_, value) => value?.split(',')[0],
  },
  { flag: 'client-cert-auth', impact: 'A certificate identifies its user only at some members.' },
  {
    flag: 'audit-log-path',
    impact: 'Requests to a member without it are not audited.',
    textOf: (_, value) => (value === undefined ? undefined : value === '' ? 'not set' : 'set'),
  },
];

export function settingFindings(members: readonly MemberSettings[], addFlags: AddConnectionFlags): Finding[] {
  return comparisons.flatMap(({ flag, impact, onlyVoters, textOf = (_, value) => value }): Finding[] => {
    const compared = members.filter(({ info }) => !(onlyVoters && isReplica(info)));
    const groups = groupsOf(compared, (member) => textOf(member, valueAt(member, flag)));
    if (groups.length <= 1) return [];
    const values = groups.map(({ text, names }) => `${text} on ${names}`).join('; ');
    const text = visibleText(`The members differ in --${flag}: ${values}. ${impact}`);
    const remedy = [
      `Give every member the same value. To see where each comes from: ${addFlags(`quoratectl config get ${flag}`)}`,
    ];
    return [{ level: 'risky', text, remedy }];
  });
}

/** Lists the changes and limits in force. They are deliberate, so they are no findings. */
export function changeLines(members: readonly MemberSettings[]): string[] {
  const isChanged = ({ settings }: MemberSettings, name: string) => settings?.get(name)?.remainingMs !== undefined;
  const names = new Set(members.flatMap(({ settings }) => [...(settings?.keys() ?? [])]));
  return [...names].flatMap((name) =>
    groupsOf(members, (member) => (isChanged(member, name) ? valueAt(member, name) : undefined)).map((group) => {
      const time = changeText(group.members.map(({ settings }) => settings?.get(name)));
      const line = `${name} is ${isClientName(name) ? 'limited to ' : ''}${group.text} on ${group.names} (${time})`;
      return `Temporary: ${visibleText(line)}.\n`;
    }),
  );
}
