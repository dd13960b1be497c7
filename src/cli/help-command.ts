/** The `help [command]` command, matching cobra's. */
import { helpText, usage } from './command-help.js';
import { type Command, findCommand } from './command-tree.js';

export const helpCommand = (program: string, group?: string): Command => ({
  use: 'help [command]',
  short: 'Help about any command',
  long: `Prints help for a command: ${program} help COMMAND.`,
  ...(group !== undefined && { group }),
  flags: [],
  async run(args, _flags, output, { path }) {
    const root = path[0] as Command;
    const found = findCommand(root, args);
    const takesArguments = found.path.length > 1 && found.path.at(-1)?.run !== undefined;
    if (takesArguments || found.firstArg === undefined) {
      output.out(helpText(found.path));
      return 0;
    }
    output.err(`Unknown help topic [${args.map((arg) => `\`${arg}\``).join(' ')}]\n${usageWithoutHelp(root)}`);
    return 1;
  },
});

/** The usage text for an unknown help topic, in which cobra omits the `--help` flag. */
const usageWithoutHelp = (root: Command): string => usage([root]).replace(/^ {2}-h, --help .*\n/m, '');
