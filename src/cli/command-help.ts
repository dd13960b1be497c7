/** The help texts of commands, worded and laid out like cobra's. */
import { quote } from '../base/text/go-text.js';
import type { Command, CommandFlag } from './command-tree.js';

export const nameOf = ({ use }: Command): string => use.split(' ')[0] as string;

export const helpFlag = (name: string): CommandFlag => ({
  name: 'help',
  short: 'h',
  type: 'bool',
  fallback: 'false',
  help: `help for ${name}`,
});

export function helpText(path: readonly Command[]): string {
  const { helpLayout, mimicsServer } = path[0] as Command;
  const { long, short } = path.at(-1) as Command;
  if (mimicsServer) return `${short}\n\n${usage(path)}`;
  if (helpLayout === undefined) return usage(path);
  return `${(long ?? short).trimEnd()}\n\n${usage(path)}${helpLayout.footer}\n`;
}

export function usage(path: readonly Command[]): string {
  const command = path.at(-1) as Command;
  const name = path.map(nameOf).join(' ');
  const { flags, example, run } = command;
  const commands = (command.commands ?? []).filter(({ isHidden }) => isHidden !== true);
  const synopsis = [...path.slice(0, -1).map(nameOf), command.use].join(' ');
  const lines = [
    'Usage:',
    run === undefined ? `  ${name} [command]` : `  ${synopsis}${command.takesNoFlags ? '' : ' [flags]'}`,
  ];
  if (example !== undefined) lines.push('', 'Examples:', example);
  if (commands.length > 0) lines.push(...commandLines(commands, path[0]?.helpLayout?.groups));
  const localFlags = [
    ...flags,
    ...(path.length === 1 && path[0]?.helpLayout !== undefined ? [] : [helpFlag(nameOf(command))]),
  ];
  lines.push(...flagLines('Flags:', localFlags));
  lines.push(
    ...flagLines(
      'Global Flags:',
      path.slice(0, -1).flatMap((parent) => parent.flags),
    ),
  );
  if (commands.length > 0) lines.push('', `Use "${name} [command] --help" for more information about a command.`);
  return lines.map((line) => `${line}\n`).join('');
}

function commandLines(commands: readonly Command[], groups: readonly string[] = []): string[] {
  const width = Math.max(11, ...commands.map((each) => nameOf(each).length));
  const sorted = [...commands].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const section = (heading: string, group: string | undefined) => {
    const rows = sorted.filter((each) => each.group === group);
    return rows.length === 0
      ? []
      : ['', heading, ...rows.map((each) => `  ${nameOf(each).padEnd(width)} ${each.short}`)];
  };
  return [...groups.flatMap((group) => section(group, group)), ...section('Available Commands:', undefined)];
}

function flagLines(heading: string, flags: readonly CommandFlag[]): string[] {
  const visible = flags.filter(({ hidden }) => hidden !== true);
  return visible.length === 0 ? [] : ['', heading, ...flagTable(visible)];
}

export function flagTable(flags: readonly CommandFlag[]): string[] {
  const sorted = [...flags].sort((a, b) => (a.name < b.name ? -1 : 1));
  const labels = sorted.map(({ name, short, type }) => {
    const label = short === undefined ? `      --${name}` : `  -${short}, --${name}`;
    return type === 'bool' ? label : `${label} ${type}`;
  });
  const width = Math.max(...labels.map((head) => head.length)) + 3;
  return sorted.map((flag, i) => `${(labels[i] as string).padEnd(width)}${flag.help}${defaultOf(flag)}`);
}

/** Formats a flag's default for the help text. Zero values are omitted. */
function defaultOf({ type, fallback }: CommandFlag): string {
  if (fallback === '') return '';
  if (type === 'string') return ` (default ${quote(fallback)})`;
  if (type === 'strings') return ` (default [${fallback}])`;
  return /^(0s?|false)$/.test(fallback) ? '' : ` (default ${fallback})`;
}
