/** Formats help texts in the layout of etcdctl v2. */
import type { CommandFlag } from '../../command-tree.js';
import { bool } from '../../flags.js';
import type { Command, Group, Program } from './command.js';

export const helpFlag: CommandFlag = { ...bool('help', 'show help'), short: 'h' };
export const versionFlag: CommandFlag = { ...bool('version', 'print the version'), short: 'v' };

type Row = readonly [left: string, right: string];

export function programHelp({ name, about, version, flags, commands }: Program): string {
  const rows: Row[] = [...commandRows(commands), ['help, h', 'Shows a list of commands or help for one command']];
  return [
    `NAME:\n   ${name} - ${about}\n`,
    `USAGE:\n   ${name} [global options] command [command options] [arguments...]\n`,
    `VERSION:\n   ${version}\n`,
    `COMMANDS:\n${table(rows)}`,
    `GLOBAL OPTIONS:\n${table([...flags, helpFlag, versionFlag].map(flagRow))}`,
  ].join('\n');
}

export function groupHelp(program: Program, { name, about, commands }: Group): string {
  const fullName = `${program.name} ${name}`;
  return [
    `NAME:\n   ${fullName} - ${about}\n`,
    `USAGE:\n   ${fullName} command [command options] [arguments...]\n`,
    `COMMANDS:\n${table(commandRows(commands))}`,
    `OPTIONS:\n${table([flagRow(helpFlag)])}   \n`,
  ].join('\n');
}

/** Formats a command's help. `parent` is the full name of its parent. */
export function commandHelp(parent: string, { name, about, arguments: words, details, flags }: Command): string {
  const fullName = `${parent} ${name}`;
  const options = flags.length === 0 ? '' : ' [command options]';
  return [
    `NAME:\n   ${fullName} - ${about}\n`,
    `USAGE:\n   ${fullName}${options} ${words}\n`,
    ...(details === undefined ? [] : [`DESCRIPTION:\n   ${details}\n`]),
    ...(flags.length === 0 ? [] : [`OPTIONS:\n${table(flags.map(flagRow))}   \n`]),
  ].join('\n');
}

const commandRows = (commands: Program['commands']): Row[] => commands.map(({ name, about }) => [name, about]);

/** Formats a flag for the help text. A word in backticks in its description becomes the value placeholder. */
function flagRow({ name, short, type, fallback, help }: CommandFlag): Row {
  const [, placeholder = 'value'] = /`(.*?)`/.exec(help) ?? [];
  const value = type === 'bool' ? '' : ` ${placeholder}`;
  const names = short === undefined ? [name] : [name, short];
  const showsDefault = type !== 'bool' && type !== 'strings' && fallback !== '';
  const defaultText = type === 'string' ? `"${fallback}"` : fallback;
  return [
    names.map((each) => `${each.length > 1 ? '--' : '-'}${each}${value}`).join(', '),
    help.replace(/`(.*?)`/, '$1') + (showsDefault ? ` (default: ${defaultText})` : ''),
  ];
}

function table(rows: readonly Row[]): string {
  const width = Math.max(...rows.map(([left]) => left.length));
  return rows.map(([left, right]) => `   ${left.padEnd(width)}  ${right}\n`).join('');
}
