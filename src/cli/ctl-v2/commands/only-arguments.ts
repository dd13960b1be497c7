/** Validates the argument count of the cluster management commands. */
import { failure } from '../failure.js';
import type { Session } from '../session.js';

export function noArguments({ args }: Session): void {
  if (args.length > 0) throw failure('No arguments accepted');
}

export function onlyArgument({ args }: Session, message: string): string {
  const [word] = args;
  if (word === undefined || args.length > 1) throw failure(message);
  return word;
}
