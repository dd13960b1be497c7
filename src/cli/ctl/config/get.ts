/** `quoratectl config get` */
import { idToHex } from '../../../base/ids.js';
import { closestName } from '../../../base/text/closest-name.js';
import { quote } from '../../../base/text/go-text.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { isClientName, isLiveFlag, isOwnSetting } from '../../../diagnosis/settings.js';
import { parseSettingName } from '../../../member/config/setting-changes.js';
import type { Command } from '../../command-tree.js';
import { bool } from '../../flags.js';
import { findMemberInfos } from '../diagnostics/member-info.js';
import { badArguments, exitCode, Failure } from '../failure.js';
import { printListing } from '../listing.js';
import { inSession } from '../session.js';
import { changeText, fetchSettings, groupsOf, type MemberSettings, valueAt } from './member-settings.js';

type Members = readonly MemberSettings[];

export const getCommand: Command = {
  use: 'get [name...]',
  short: 'Shows the settings in force on all members',
  long: `Shows the settings in force on all members, without secrets, and names those that differ.

Without names, it lists the settings that can be changed, and those that are not at their default. It exits with 1 if a member is missing.`,
  flags: [bool('all', 'also list the settings that are at their default')],
  run: inSession(async (session) => {
    if (session.isOn('all') && session.args.length > 0) throw badArguments('give either names or --all');
    const all = await fetchSettings(session, await findMemberInfos(session), session.durationMs('command-timeout'));
    const members = all.filter(({ settings }) => settings !== undefined);
    const names = selectNames(members, session.args, session.isOn('all'));
    const differing = names.filter((name) => differs(members, name));
    printListing(session, {
      headers: ['SETTING', 'VALUE', 'MEMBERS', 'SOURCE'],
      rows: names.flatMap((name) => rowsOf(members, name, all.length)),
      json: { members: all.map((member) => jsonOf(member, names)), differing },
    });
    if (differing.length > 0 && session.format !== 'json')
      session.print(`\nThe members differ in: ${visibleText(differing.join(', '))}\n`);
    for (const { info } of all.filter((member) => !members.includes(member))) {
      const reason = info.status === undefined ? 'does not respond' : 'reports no settings; etcd never does';
      session.output.err(`Warning: ${visibleText(info.name)} ${reason}\n`);
    }
    if (members.length < all.length) throw new Failure('', exitCode.error);
  }),
};

function selectNames(members: Members, words: readonly string[], isAll: boolean): string[] {
  const known = [...new Set(members.flatMap(({ settings }) => [...(settings?.keys() ?? [])]))];
  const isSet = (name: string) =>
    members.some(({ settings }) => (settings?.get(name)?.origin ?? 'default') !== 'default');
  if (words.length === 0)
    return known.filter((name) => isAll || isLiveFlag(name) || isSet(name) || differs(members, name));
  return words.map((word) => {
    const client = isClientName(word) ? parseSettingName(word) : undefined;
    if (client?.ok === false) throw badArguments(client.why);
    if (client !== undefined) return client.value;
    if (known.includes(word) || members.length === 0) return word;
    const closest = closestName(word, known);
    throw badArguments(
      `there is no setting ${quote(word)}${closest === undefined ? '' : `; did you mean ${closest}?`}`,
    );
  });
}

const differs = (members: Members, name: string): boolean =>
  !isOwnSetting(name) && groupsOf(members, (member) => valueAt(member, name)).length > 1;

/** One row for each value and source. */
function rowsOf(members: Members, name: string, memberCount: number): string[][] {
  return groupsOf(members, (member) => valueAt(member, name)).flatMap(({ text: value, members: alike }) =>
    groupsOf(alike, ({ settings }) => settings?.get(name)?.origin ?? '-').map(
      ({ text: origin, names, members: group }) => {
        const settings = group.map((member) => member.settings?.get(name));
        const source = settings[0]?.remainingMs === undefined ? origin : changeText(settings);
        return [name, value || '-', group.length === memberCount ? 'all' : names, source];
      },
    ),
  );
}

function jsonOf({ info, settings }: MemberSettings, names: readonly string[]) {
  const entries = names
    .flatMap((name) => settings?.get(name) ?? [])
    .map(({ flag, value, origin, remainingMs }) => [flag, { value, origin, remainingMs }] as const);
  return { id: idToHex(info.id), name: info.name, settings: settings ? Object.fromEntries(entries) : null };
}
