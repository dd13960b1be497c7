/** Fetches the settings in force on all members, and groups the members by their value of a setting. */
import { idToHex } from '../../../base/ids.js';
import { parseDurationMs, shortDuration } from '../../../base/text/go-text.js';
import { redacted } from '../../../base/text/redact.js';
import { groupedBy } from '../../../diagnosis/groups.js';
import {
  compactionModeSetting,
  isClientName,
  limitText,
  plainValue,
  retentionSetting,
} from '../../../diagnosis/settings.js';
import type { MemberReports, Setting } from '../../../http/ui-api/views.js';
import { parseRetention, retentionText } from '../../../mvcc/retention.js';
import { type MemberInfo, responsiveEndpoints } from '../diagnostics/member-info.js';
import { isExpected } from '../failure.js';
import { QuorateApi } from '../quorate-api.js';
import type { Session } from '../session.js';

export interface MemberSettings {
  readonly info: MemberInfo;
  /** By flag, with values in a form that can be compared and printed. Undefined if the member has reported none. */
  readonly settings: ReadonlyMap<string, Setting> | undefined;
}

/** One member collects the reports over its peer connections. A member that it misses is asked directly. */
export async function fetchSettings(
  session: Session,
  members: readonly MemberInfo[],
  timeoutMs: number,
): Promise<MemberSettings[]> {
  const fetchAt = async (endpoints: readonly string[]): Promise<MemberReports<Setting>> =>
    Object(await new QuorateApi(session, 'the settings', endpoints).fetch('GET', '/quorate/configuration', timeoutMs));
  const collected = await fetchAt(responsiveEndpoints(members));
  return Promise.all(
    members.map(async (info) => {
      const rowIn = (reports?: MemberReports<Setting>) => reports?.members?.find(({ id }) => id === idToHex(info.id));
      const isMissed = rowIn(collected)?.state === 'silent' && info.status !== undefined;
      const reports = isMissed
        ? await fetchAt([info.endpoint]).catch((cause: unknown) =>
            isExpected(cause) ? undefined : Promise.reject(cause),
          )
        : collected;
      const told = rowIn(reports)?.told;
      return { info, settings: told?.length ? comparable(told) : undefined };
    }),
  );
}

/** Rewrites the values, so that `1`, `60m` and `1h` are the same retention. */
export function comparable(told: readonly Setting[]): ReadonlyMap<string, Setting> {
  const mode = plainValue(told.find(({ flag }) => flag === compactionModeSetting)?.value ?? '');
  const textOf = ({ flag, value }: Setting): string => {
    const text = plainValue(value);
    if (value === '# not shown') return redacted;
    if (flag === retentionSetting) {
      // An embedded member reports no mode, and gives a unit to every duration.
      const retention = parseRetention(mode || (/^\d+$/.test(text) ? 'revision' : 'periodic'), text || '0');
      return retention.ok ? retentionText(retention.value) : text;
    }
    const ms = /^\d.*s$/.test(text) ? parseDurationMs(text) : undefined;
    return ms === undefined ? text : shortDuration(ms);
  };
  return new Map(told.map((setting) => [setting.flag, { ...setting, value: textOf(setting) }]));
}

/** Undefined if the member has reported nothing, or its release lacks the setting. */
export function valueAt({ settings }: MemberSettings, name: string): string | undefined {
  const value = settings?.get(name)?.value;
  if (!isClientName(name) || settings === undefined) return value;
  return limitText(value);
}

/** Groups members by a text, the largest group first. Members without one are left out. */
export function groupsOf<Member extends { readonly info: MemberInfo }>(
  members: readonly Member[],
  textOf: (member: Member) => string | undefined,
): { readonly text: string; readonly names: string; readonly members: readonly Member[] }[] {
  return groupedBy(members, textOf).map((group) => ({
    text: (group[0] && textOf(group[0])) ?? '',
    names: group.map(({ info }) => info.name).join(', '),
    members: group,
  }));
}

/** Such as `changed, ends in 9m58s`. The members took a change at slightly different times, so this gives the last. */
export function changeText(settings: readonly (Setting | undefined)[]): string {
  const ms = Math.max(...settings.map((setting) => setting?.remainingMs ?? Infinity));
  return ms === Infinity ? 'changed until a restart' : `changed, ends in ${shortDuration(1000 * Math.ceil(ms / 1000))}`;
}
