// @ts-check
/** The tables of `docs/reference/commands.md`, from the programs' command trees. */
import { isDeepStrictEqual } from 'node:util';
import { nameOf } from '../../dist/cli/command-help.js';
import { programs } from './command-lines.js';

/** @import { Command, CommandFlag } from '../../dist/cli/command-tree.js' */
/** @import { Table } from './tables.js' */

/** From this many on, flags that the table already has share one row. */
const repeatsMin = 4;

/** @type {(flag: CommandFlag) => string} */
const spelled = ({ name }) => `\`${name.length > 1 ? '--' : '-'}${name}\``;

/** @type {(flag: CommandFlag) => string[]} */
function flagRow(flag) {
  const { short, type, fallback } = flag;
  const value =
    { bool: '', strings: ' list', uint: ' int', uint32: ' int' }[/** @type {string} */ (type)] ?? ` ${type}`;
  const isZero = /^(0s?|false|)$/.test(fallback);
  return [`${spelled(flag)}${short === undefined ? '' : `, \`-${short}\``}${value}`, isZero ? '' : `\`${fallback}\``];
}

/**
 * Yields the commands that do something or have flags, each with its full name.
 *
 * @param {Command} command
 * @param {string} name
 * @returns {Generator<[string, Command]>}
 */
function* commandsBelow(command, name) {
  if (command.isHidden) return;
  if (command.commands === undefined || command.run !== undefined || command.flags.length > 0) yield [name, command];
  for (const below of command.commands ?? []) yield* commandsBelow(below, `${name} ${nameOf(below)}`);
}

/**
 * Takes a program and some of its commands. Without commands, the table has the program's global flags.
 *
 * @type {(args: string[]) => Table}
 */
export function commandTable([program = '', ...names]) {
  const { flags, commands = [] } = programs[/** @type {keyof typeof programs} */ (program)];
  if (names.length === 0) return { head: ['flag', 'default', 'description'], rows: flags.map(flagRow) };
  const chosen = names.flatMap((name) => {
    const command = commands.find((each) => nameOf(each) === name);
    if (command === undefined) throw new Error(`${program} has no command ${name}`);
    return [...commandsBelow(command, name)];
  });
  const rows = chosen.flatMap(([name, { use, flags }], i) => {
    const args = use.replace(/^\S+| \[options\]| \(.*\)| <subcommand>/g, '').trim();
    const earlier = chosen.slice(0, i).flatMap(([, command]) => command.flags);
    const repeats = flags.filter((flag) => earlier.some((each) => isDeepStrictEqual(each, flag)));
    const shared = repeats.length < repeatsMin ? [] : repeats;
    return [
      [`**\`${name}\`**${args && ` \`${args}\``}`, ''],
      ...flags.filter((flag) => !shared.includes(flag)).map(flagRow),
      ...(shared.length > 0 ? [[shared.map(spelled).join(', '), '']] : []),
    ];
  });
  return { head: ['command or flag', 'default', 'description'], rows };
}
