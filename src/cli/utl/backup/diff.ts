/** `quorateutl backup diff`: what differs between two points in a backup. */
import type { RestoredState, StoredPair } from '../../../backup/restore/restored-state.js';
import { type Bytes, equalBytes, utf8 } from '../../../base/bytes.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { parsePointFlags, pointFlags } from '../../backup-flags.js';
import { findPoint, stateText, withPoint } from '../../backup-reading.js';
import type { Output } from '../../command-tree.js';
import { colored } from '../../ctl/color.js';
import { previewText } from '../../ctl/data/plain-text.js';
import { text } from '../../flags.js';
import { joinByKey } from '../../join-by-key.js';
import { BadArguments, backupSubcommand, orThrow } from './subcommand.js';

export const diffCommand = backupSubcommand(
  {
    use: 'diff <location> --revision N | --time T',
    short: 'Prints what has changed since a point in a backup, which is what a restore would undo',
    long: `Prints what has changed since a point in a backup: '-' marks values at that point, '+' the newest ones.
A restore to that point would undo these changes.`,
    flags: [
      ...pointFlags,
      text('to-revision', 'Compare with this revision instead of the newest state'),
      text('to-time', 'Compare with this time instead of the newest state'),
      text('prefix', 'Compare only keys with this prefix'),
    ],
  },
  async ({ repository, flags, given, output, choice }) => {
    if (choice.target.kind === 'latest') throw new BadArguments('backup diff requires --revision or --time');
    const later = orThrow(parsePointFlags(flags, given, 'to-'));
    const { point: from } = await findPoint(repository, choice);
    const { point: to } = await findPoint(repository, later);
    await withPoint(repository, from, { output }, (before) =>
      withPoint(repository, to, { output }, async (after) => {
        output.out(`--- ${stateText(from, before)}\n+++ ${stateText(to, after)}\n`);
        await printKeys(before, after, utf8(flags.get('prefix') ?? ''), output);
        if (!given.has('prefix')) output.out(otherChanges(before, after));
      }),
    );
    return 0;
  },
);

async function printKeys(before: RestoredState, after: RestoredState, prefix: Bytes, output: Output): Promise<void> {
  const counts = { deleted: 0, changed: 0, created: 0 };
  for await (const [old, newer] of joinByKey(before.pairs(prefix), after.pairs(prefix))) {
    if (old && newer && equalBytes(old.value, newer.value)) continue;
    counts[newer === undefined ? 'deleted' : old === undefined ? 'created' : 'changed']++;
    if (old !== undefined) output.out(colored('red', `- ${lineOf(old)}`));
    if (newer !== undefined) output.out(colored('green', `+ ${lineOf(newer)}`));
    await output.drained?.();
  }
  output.out(`keys: ${counts.deleted} deleted, ${counts.changed} changed, ${counts.created} created\n`);
}

const lineOf = ({ key, value }: StoredPair): string => `${visibleText(key)}  ${previewText(value)}\n`;

function otherChanges({ parts: old }: RestoredState, { parts: newer }: RestoredState): string {
  const lines = [
    ...namesChanged('users', old.auth.users, newer.auth.users),
    ...namesChanged('roles', old.auth.roles, newer.auth.roles),
    old.auth.isEnabled !== newer.auth.isEnabled && `auth: ${newer.auth.isEnabled ? 'enabled' : 'disabled'}`,
    old.auth.revision !== newer.auth.revision && `auth revision: ${old.auth.revision} -> ${newer.auth.revision}`,
    old.leases.size !== newer.leases.size && `leases: ${old.leases.size} -> ${newer.leases.size}`,
    old.v2.index !== newer.v2.index && `index of the v2 store: ${old.v2.index} -> ${newer.v2.index}`,
  ];
  return lines.map((line) => (line === false ? '' : `${line}\n`)).join('');
}

function namesChanged(what: string, before: readonly string[], after: readonly string[]): string[] {
  const only = (names: readonly string[], others: readonly string[], verb: string) => {
    const left = names.filter((name) => !others.includes(name));
    return left.length === 0 ? [] : [`${what} ${verb}: ${left.map(visibleText).join(', ')}`];
  };
  return [...only(before, after, 'deleted'), ...only(after, before, 'created')];
}
