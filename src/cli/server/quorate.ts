/**
 * The `quorate` program: reads its options and runs the member.
 *
 * Exit codes: 0 after help or version, or when the member was removed; 1 if it cannot start; 2 for invalid flags or an
 * internal error; 74 if the disk fails or is full. After SIGINT or SIGTERM, it terminates with that signal.
 */
import { launch, type StartMember } from './launch.js';
import { readOptions } from './read-options.js';

export async function main(argv: readonly string[], startMember: StartMember, startProxy: StartMember): Promise<void> {
  const start = readOptions(argv);
  if (start !== undefined) await launch(start, startMember, startProxy);
}
