// @ts-check
/**
 * The tables of `docs/reference/commands.md`, from the programs' command trees.
 *
 * The page only names what etcd has too, in a list after a comment such as `<!-- shared: quoratectl -->`. Every other
 * command and flag gets a row, so a new one cannot stay undocumented.
 */
import { isDeepStrictEqual } from 'node:util';
import { nameOf } from '../../dist/cli/command-help.js';
import { programs } from './command-lines.js';

/** @import { Command, CommandFlag } from '../../dist/cli/command-tree.js' */
/** @import { Table } from './tables.js' */

/** @typedef {keyof typeof programs} Program */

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
 * Reads a program's list of what it shares with etcd. Throws if the list names something that the program lacks.
 *
 * @param {string} page
 * @param {Program} program
 * @returns {Map<string, string[]>} The listed flags of each listed command. The global flags are those of `''`.
 */
function sharedIn(page, program) {
  const tree = programs[program];
  const known = new Map((tree.commands ?? []).flatMap((command) => [...commandsBelow(command, nameOf(command))]));
  const list = page.split(`<!-- shared: ${program} -->\n\n`)[1]?.split('\n\n')[0] ?? '';
  const shared = new Map();
  for (const item of list.match(/^- .*/gm) ?? []) {
    const spans = [...item.matchAll(/`([^`]+)`/g)].map(([, span = '']) => span);
    const flags = spans.filter((span) => span.startsWith('-')).map((span) => span.replace(/^-+/, ''));
    const names = spans.filter((span) => !span.startsWith('-'));
    for (const name of names.length > 0 ? names : ['']) {
      const command = name === '' ? tree : known.get(name);
      if (command === undefined) throw new Error(`${program} has no command ${name}`);
      const unknown = flags.find((flag) => !command.flags.some((each) => each.name === flag || each.short === flag));
      if (unknown !== undefined) throw new Error(`${program} ${name} has no flag ${unknown}`);
      shared.set(name, flags);
    }
  }
  return shared;
}

/**
 * Takes a program and some of its commands. Without commands, the table has the program's global flags.
 *
 * @type {(args: string[], page: string) => Table}
 */
export function commandTable([first, ...names], page) {
  const program = /** @type {Program} */ (first);
  const { flags, commands = [] } = programs[program];
  const shared = sharedIn(page, program);
  /** @type {(name: string, all: readonly CommandFlag[]) => CommandFlag[]} */
  const unlisted = (name, all) => all.filter((flag) => !shared.get(name)?.includes(flag.name));
  if (names.length === 0) return { head: ['flag', 'default', 'description'], rows: unlisted('', flags).map(flagRow) };
  const chosen = names
    .flatMap((name) => {
      const command = commands.find((each) => nameOf(each) === name);
      if (command === undefined) throw new Error(`${program} has no command ${name}`);
      return [...commandsBelow(command, name)];
    })
    .map(([name, command]) => ({ name, command, flags: unlisted(name, command.flags) }))
    .filter(({ name, flags }) => flags.length > 0 || !shared.has(name));
  const rows = chosen.flatMap(({ name, command: { use }, flags }, i) => {
    const args = use.replace(/^\S+| \[options\]| \(.*\)| <subcommand>/g, '').trim();
    const earlier = chosen.slice(0, i).flatMap(({ command }) => command.flags);
    const repeats = flags.filter((flag) => earlier.some((each) => isDeepStrictEqual(each, flag)));
    const merged = repeats.length < repeatsMin ? [] : repeats;
    return [
      [`**\`${name}\`**${args && ` \`${args}\``}`, ''],
      ...flags.filter((flag) => !merged.includes(flag)).map(flagRow),
      ...(merged.length > 0 ? [[merged.map(spelled).join(', '), '']] : []),
    ];
  });
  return { head: ['command or flag', 'default', 'description'], rows };
}
