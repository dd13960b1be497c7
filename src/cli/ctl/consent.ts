/** Asks the user before a command does what is hard to take back. */
import { exitCode, Failure } from './failure.js';
import type { Session } from './session.js';
import { readLine } from './stdin.js';

/** Returns if the command has `--yes`, or the user agrees on a terminal. Otherwise it throws. */
export async function askToProceed(session: Session): Promise<void> {
  if (session.isOn('yes')) return;
  if (!process.stdin.isTTY) throw new Failure('nothing was changed; to go ahead, add --yes', exitCode.error);
  session.output.err('Continue? [y/N] ');
  if (!/^y(es)?$/i.test((await readLine()).trim())) throw new Failure('nothing was changed', exitCode.error);
}
