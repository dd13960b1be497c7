/** Validates the argument count of the cluster management commands. */
import { adminFailure } from '../failure.js';
import type { Session } from '../session.js';

export function requireNoArguments({ args }: Session): void {
  if (args.length > 0) throw adminFailure('No arguments accepted');
}

export function onlyArgument({ args }: Session, message: string): string {
  const [word] = args;
  if (word === undefined || args.length > 1) throw adminFailure(message);
  return word;
}
