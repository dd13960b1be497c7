/** Validates the argument count of the cluster management commands. */
import { refused } from '../failure.js';
import type { Session } from '../session.js';

export function noArguments({ args }: Session): void {
  if (args.length > 0) throw refused('No arguments accepted');
}

export function onlyArgument({ args }: Session, refusal: string): string {
  const [word] = args;
  if (word === undefined || args.length > 1) throw refused(refusal);
  return word;
}
