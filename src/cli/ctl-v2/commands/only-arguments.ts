/** Validates the argument count of commands. */
import { extraArgumentsError } from '../../extra-arguments.js';
import { adminFailure, badArguments } from '../failure.js';
import type { Session } from '../session.js';

export function requireNoArguments({ args }: Session): void {
  if (args.length > 0) throw adminFailure('No arguments accepted');
}

export function onlyArgument({ args }: Session, message: string): string {
  const [word] = args;
  if (word === undefined || args.length > 1) throw adminFailure(message);
  return word;
}

export function limitArguments({ args }: Session, max: number): void {
  const error = extraArgumentsError('this command', args, max);
  if (error !== undefined) throw badArguments(error);
}
