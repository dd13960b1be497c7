/** Rejects arguments that a command has no use for. etcd's tools ignore them, and report success. */

import { countText } from '../base/text/count-text.js';
import { nameOf } from './command-help.js';
import { type Command, reportUsageError } from './command-tree.js';

/** Returns an error if there are more than `max` arguments. It quotes none, because they may be parts of a secret. */
export function extraArgumentsError(command: string, args: readonly string[], max: number): string | undefined {
  if (args.length <= max) return undefined;
  if (max === 0) return `${command} takes no arguments, but got ${args.length}`;
  return `${command} takes at most ${countText(max, 'argument')}, but got ${args.length}: put quotes around one that contains spaces`;
}

type Run = NonNullable<Command['run']>;

/** Wraps a command that takes no arguments. */
export const withoutArguments =
  (run: Run): Run =>
  async (args, flags, output, line) => {
    const error = extraArgumentsError(line.path.slice(1).map(nameOf).join(' '), args, 0);
    return error === undefined ? run(args, flags, output, line) : reportUsageError(line.path, error, output);
  };
