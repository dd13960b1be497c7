/**
 * Shell completion. The scripts that `completion` prints call back into the program, using cobra's protocol:
 * `__complete WORDS...` prints one candidate per line, followed by `:0` if file names are allowed and `:4` if not.
 */
import { readFlags } from './command-flags.js';
import { nameOf } from './command-help.js';
import { type Command, type CommandFlag, findCommand, flagsOf, type Output, reportUsageError } from './command-tree.js';
import { shellScripts } from './shell-scripts.js';

const completeCommand = '__complete';

interface Completions {
  readonly candidates: readonly string[];
  readonly allowsFiles: boolean;
}

/** Handles a `__complete` request and returns the exit code. Returns undefined for any other command line. */
export function handleCompletion(root: Command, argv: readonly string[], output: Output): number | undefined {
  const [first, ...words] = argv;
  if (first !== completeCommand || words.length === 0) return undefined;
  // bash splits `--order=D` into three words.
  const joined = [...words.slice(0, -1).filter((word) => word !== '='), (words.at(-1) as string).replace(/^=$/, '')];
  const { candidates, allowsFiles } = completionsOf(root, joined);
  output.out([...candidates, allowsFiles ? ':0' : ':4'].map((line) => `${line}\n`).join(''));
  return 0;
}

/** Returns the completions for the last word. */
function completionsOf(root: Command, words: readonly string[]): Completions {
  const typed = words.at(-1) as string;
  const { path, words: before, firstArg } = findCommand(root, words.slice(0, -1));
  if (path.length === 1 && firstArg !== undefined) return { candidates: [], allowsFiles: true };
  const command = path.at(-1) as Command;
  const flags = flagsOf(path);
  const pending = pendingFlag(flags, before.at(-1) ?? '', typed);
  if (pending !== undefined) return { candidates: pending.choices ?? [], allowsFiles: true };
  const parsedFlags = readFlags(before, flags);
  if (typeof parsedFlags === 'string') return { candidates: [], allowsFiles: true };
  if (typed.startsWith('-')) return { candidates: flagNames(flags, parsedFlags.given, typed), allowsFiles: false };
  if (parsedFlags.args.length > 0) return { candidates: [], allowsFiles: true };
  const listed = (command.commands ?? []).filter(({ isHidden }) => isHidden !== true);
  const subcommands = listed.map((each) => [nameOf(each), each.short].join('\t')).sort();
  const candidates = [...subcommands, ...(command.choices ?? [])].filter((line) => line.startsWith(typed));
  return { candidates, allowsFiles: command.commands === undefined && command.choices === undefined };
}

/** The flag whose value is being typed: `-w js`, `--write-out=js`. */
function pendingFlag(flags: readonly CommandFlag[], last: string, typed: string): CommandFlag | undefined {
  const word = typed.startsWith('-') && typed.includes('=') ? typed.slice(0, typed.indexOf('=')) : last;
  const flag = flags.find(({ name, short }) => word === `--${name}` || word === `-${short}`);
  return flag?.type === 'bool' ? undefined : flag;
}

function flagNames(flags: readonly CommandFlag[], given: ReadonlySet<string>, typed: string): string[] {
  return flags
    .filter(({ name, hidden }) => !given.has(name) && hidden !== true)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ name, short, help }) => [`--${name}\t${help}`, ...(short === undefined ? [] : [`-${short}\t${help}`])])
    .filter((line) => line.startsWith(typed));
}

export function completionCommand(name: string, group?: string): Command {
  const scripts = shellScripts(name, completeCommand);
  const shells = Object.keys(scripts);
  return {
    use: `completion [${shells.join('|')}]`,
    short: 'Generate completion script',
    long: `Prints a shell completion script for ${name}.

  bash        source <(${name} completion bash)
  zsh         source <(${name} completion zsh)
  fish        ${name} completion fish | source
  PowerShell  ${name} completion powershell | Out-String | Invoke-Expression

Add the line to your shell's startup file.`,
    takesNoFlags: true,
    choices: shells,
    ...(group !== undefined && { group }),
    flags: [],
    async run(args, _flags, output, { path }) {
      const [shell = ''] = args;
      if (args.length !== 1) return reportUsageError(path, `accepts 1 arg(s), received ${args.length}`, output);
      const script = Object.hasOwn(scripts, shell) ? scripts[shell as keyof typeof scripts] : undefined;
      if (script === undefined)
        return reportUsageError(path, `invalid argument "${shell}" for "${name} completion"`, output);
      output.out(script);
      return 0;
    },
  };
}
