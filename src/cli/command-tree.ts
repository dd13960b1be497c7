/**
 * Parses nested commands and their flags like cobra, the library that etcd's tools use.
 * Spellings, help texts and errors are the same. A command may be shortened to any unambiguous prefix.
 */

import { closestName, editDistance } from '../base/text/closest-name.js';
import { quote } from '../base/text/go-text.js';
import { type ParsedFlags, readFlags } from './command-flags.js';
import { helpFlag, helpText, nameOf, usage } from './command-help.js';

export interface CommandFlag {
  readonly name: string;
  readonly short?: string;
  /** A flag of type `strings` may be repeated. Its values are joined by commas. */
  readonly type: 'string' | 'strings' | 'int' | 'uint' | 'uint32' | 'bool' | 'duration';
  readonly fallback: string;
  readonly help: string;
  /** Omits the flag from help texts. */
  readonly hidden?: boolean;
  /** Values for shell completion. */
  readonly choices?: readonly string[];
}

/** Flag values by flag name, including defaults. */
export type FlagValues = ReadonlyMap<string, string>;

export interface Command {
  /** The command's name and its arguments: `status <filename>`. */
  readonly use: string;
  readonly short: string;
  /** Replaces `short` in the command's own help. */
  readonly long?: string;
  readonly example?: string;
  /** Omits `[flags]` from the usage line. */
  readonly takesNoFlags?: boolean;
  /** The heading under which the parent command's help lists this command. */
  readonly group?: string;
  readonly flags: readonly CommandFlag[];
  readonly commands?: readonly Command[];
  /** Arguments for shell completion. */
  readonly choices?: readonly string[];
  /** Marks a Quorate extension. It cannot be abbreviated, so etcd's abbreviations stay unambiguous. */
  readonly isExtension?: boolean;
  /** Marks a command that can stream a file to standard output, where no prompt may appear. */
  readonly streamsData?: boolean;
  /** Omits the command from help texts. */
  readonly isHidden?: boolean;
  /** Overrides the help layout. Set only on the root command. */
  readonly helpLayout?: HelpLayout;
  /**
   * Set on the root command to mimic `etcd gateway`: help starts with `short`, errors are repeated without `Error:`,
   * and commands cannot be abbreviated.
   */
  readonly mimicsServer?: boolean;
  /** Returns the exit code. */
  readonly run?: (args: readonly string[], flags: FlagValues, output: Output, line: CommandLine) => Promise<number>;
}

/** The help layout of a program that differs from `etcdutl`. */
export interface HelpLayout {
  /** The last line of every help text. */
  readonly footer: string;
  /** The command group headings, in display order. */
  readonly groups: readonly string[];
}

/** The command line that invoked a command. */
export interface CommandLine {
  readonly argv: readonly string[];
  /** The path from the root command to the running one. */
  readonly path: readonly Command[];
  /** The names of the flags that were given. */
  readonly given: ReadonlySet<string>;
}

export interface Output {
  out(text: string | Uint8Array): void;
  err(text: string): void;
  /** Resolves once little output is waiting for its reader. A command that prints without bound must wait for it. */
  drained?(): Promise<void>;
  /** Switches to log mode, in which write errors such as a full disk or a closed terminal do not end the command. */
  becomeLog?(): void;
}

export async function runCommand(root: Command, argv: readonly string[], output: Output): Promise<number> {
  const { path, words, firstArg } = findCommand(root, argv);
  const hints = firstArg === undefined ? [] : commandHints(path, firstArg);
  const flags = readFlags(words, flagsOf(path), (hint) => hints.push(hint));
  const code =
    path.length === 1 && firstArg !== undefined && firstArg !== 'help'
      ? unknownCommand(root, firstArg, output)
      : typeof flags === 'string'
        ? reportUsageError(path, flags, output)
        : await execute(path, flags, argv, output);
  // Print the hint last, so that cobra's text stays unchanged for scripts that parse it.
  if (hints.length > 0) output.err(`Hint: ${hints[0]}\n`);
  return code;
}

/** Suggests a command for a mistyped word where cobra does not: for Quorate's extensions, and for subcommands. */
function commandHints(path: readonly Command[], word: string): string[] {
  const { commands = [], run } = path.at(-1) as Command;
  const names = commands.filter(({ isHidden }) => isHidden !== true).map(nameOf);
  const suggestion =
    closestName(word, names) ??
    names.find((name) => name.startsWith(word) || editDistance(word.slice(0, 40), name) === 1);
  const isExtension = commands.some((each) => each.isExtension && nameOf(each) === suggestion);
  if (suggestion === undefined || run !== undefined || (path.length === 1 && !isExtension)) return [];
  return [`did you mean "${[...path.map(nameOf), suggestion].join(' ')}"?`];
}

async function execute(path: readonly Command[], flags: ParsedFlags, argv: readonly string[], output: Output) {
  const command = path.at(-1) as Command;
  const { args, values, given } = flags;
  const wantsHelp = values.get('help') === 'true';
  // cobra prints the help and succeeds here, so a script would go on as if the mistyped step had worked.
  if (!wantsHelp && command.run === undefined && args[0] !== undefined)
    return reportUsageError(path, `unknown command ${quote(args[0])} for ${quote(path.map(nameOf).join(' '))}`, output);
  if (wantsHelp || command.run === undefined) {
    output.out(helpText(path));
    return 0;
  }
  return command.run(args, values, output, { argv, path, given });
}

interface CommandMatch {
  readonly path: readonly Command[];
  /** The command line without the names of the commands. */
  readonly words: readonly string[];
  /** The first positional argument, if any. */
  readonly firstArg: string | undefined;
}

/** Finds the subcommand that `argv` selects, skipping words that may be flag values. */
export function findCommand(root: Command, argv: readonly string[]): CommandMatch {
  const path = [root];
  const words = [...argv];
  for (;;) {
    const at = firstArgIndex(words, flagsOf(path));
    const firstArg = at === undefined ? undefined : words[at];
    const child = firstArg === undefined ? undefined : findSubcommand(path.at(-1)?.commands ?? [], firstArg, root);
    if (at === undefined || child === undefined) return { path, words, firstArg };
    words.splice(at, 1);
    path.push(child);
  }
}

function firstArgIndex(words: readonly string[], flags: readonly CommandFlag[]): number | undefined {
  for (let at = 0; at < words.length; at++) {
    const word = words[at] as string;
    if (word === '--') return undefined;
    if (word !== '' && !word.startsWith('-')) return at;
    if (consumesNextWord(word, flags)) at++;
  }
  return undefined;
}

/** Whether a flag consumes the next word as its value. Unknown flags are assumed to. */
function consumesNextWord(word: string, flags: readonly CommandFlag[]): boolean {
  const isLong = word.startsWith('--');
  if (word.includes('=') || (!isLong && word.length !== 2)) return false;
  return flags.find(({ name, short }) => word === (isLong ? `--${name}` : `-${short}`))?.type !== 'bool';
}

function findSubcommand(commands: readonly Command[], word: string, { mimicsServer }: Command): Command | undefined {
  const exact = commands.find((command) => nameOf(command) === word);
  if (mimicsServer) return exact;
  const prefixMatches = commands.filter((command) => command.isExtension !== true && nameOf(command).startsWith(word));
  return exact ?? (prefixMatches.length === 1 ? prefixMatches[0] : undefined);
}

/** All flags that a command accepts. It inherits those of the commands above it. */
export function flagsOf(path: readonly Command[]): readonly CommandFlag[] {
  return [...path.flatMap(({ flags }) => flags), helpFlag(nameOf(path.at(-1) as Command))];
}

/** The maximum edit distance for a "Did you mean" suggestion. */
const editDistanceMax = 2;

function unknownCommand(root: Command, word: string, output: Output): number {
  const error = `Error: unknown command ${quote(word)} for ${quote(nameOf(root))}${suggestions(root, word)}\n`;
  output.err(`${error}Run '${nameOf(root)} --help' for usage.\n${root.helpLayout === undefined ? error : ''}`);
  return 1;
}

function suggestions({ commands = [] }: Command, word: string): string {
  const typed = word.toLowerCase();
  const names = commands.filter(({ isExtension }) => isExtension !== true).map(nameOf);
  const matches = names.filter((name) => name.startsWith(typed) || editDistance(typed, name) <= editDistanceMax);
  return matches.length === 0 ? '' : `\n\nDid you mean this?\n${matches.map((name) => `\t${name}\n`).join('')}`;
}

/** Prints a usage error and returns the exit code. */
export function reportUsageError(path: readonly Command[], message: string, output: Output): number {
  const error = `Error: ${message}\n`;
  const { helpLayout, mimicsServer } = path[0] as Command;
  const repeated = mimicsServer ? `${message}\n` : helpLayout === undefined ? error : '';
  output.err(`${error}${usage(path)}\n${repeated}`);
  return 1;
}
