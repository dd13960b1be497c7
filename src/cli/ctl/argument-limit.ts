/** Limits the number of arguments of a command, or of a line of `txn` or `watch -i`. */
import { extraArgumentsError } from '../extra-arguments.js';
import { badArguments } from './failure.js';

export function limitArguments(command: string, args: readonly string[], max: number): void {
  const error = extraArgumentsError(command, args, max);
  if (error !== undefined) throw badArguments(error);
}
