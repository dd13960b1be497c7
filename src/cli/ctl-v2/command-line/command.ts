/** The command model of etcdctl v2 (urfave/cli), whose syntax, help and errors differ from `command-tree.ts`. */
import type { CommandFlag } from '../../command-tree.js';
import type { Session } from '../session.js';

export interface Command {
  readonly name: string;
  readonly about: string;
  /** The argument synopsis for the help text, such as `<key> <value>`. */
  readonly arguments: string;
  readonly details?: string;
  readonly flags: readonly CommandFlag[];
  /** Keeps `--` among the arguments, unless they begin with it. */
  readonly keepsSeparator?: boolean;
  /** Resolves when the command has succeeded, or throws a `Failure`. */
  readonly run: (session: Session) => Promise<void>;
}

/** A command with subcommands, such as `member`. */
export interface Group {
  readonly name: string;
  readonly about: string;
  readonly commands: readonly Command[];
}

export interface Program extends Omit<Group, 'commands'> {
  readonly version: string;
  /** The global flags, which precede the command. */
  readonly flags: readonly CommandFlag[];
  readonly commands: readonly (Command | Group)[];
}

export const isGroup = (command: Command | Group): command is Group => 'commands' in command;
