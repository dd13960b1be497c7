/**
 * Commands as etcd's old `etcdctl` has them, which used the library urfave/cli. Its command lines, help texts and errors
 * differ from those of `../../command-tree.ts`.
 */
import type { CommandFlag } from '../../command-tree.js';
import type { Session } from '../session.js';

export interface Command {
  readonly name: string;
  readonly about: string;
  /** As the help text shows them: `<key> <value>`. */
  readonly arguments: string;
  readonly details?: string;
  readonly flags: readonly CommandFlag[];
  /** Keeps `--` among the arguments, unless they begin with it. */
  readonly keepsSeparator?: boolean;
  /** Resolves when the command has succeeded, or throws a `Failure`. */
  readonly run: (session: Session) => Promise<void>;
}

/** Commands such as `member add`. */
export interface Group {
  readonly name: string;
  readonly about: string;
  readonly commands: readonly Command[];
}

export interface Program extends Omit<Group, 'commands'> {
  readonly version: string;
  /** The flags that stand before the command. */
  readonly flags: readonly CommandFlag[];
  readonly commands: readonly (Command | Group)[];
}

export const isGroup = (command: Command | Group): command is Group => 'commands' in command;
