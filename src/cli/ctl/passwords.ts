/** Reads and checks the passwords that users give in flags and files. */
import { errorText } from '../../base/error-text.js';
import { visibleText } from '../../base/text/visible-text.js';
import { readPassword } from '../../host/credentials/password-file.js';
import { badArguments } from './failure.js';
import type { Session } from './session.js';

export type HasOutput = Pick<Session, 'output'>;

/** Returns the password unchanged, but warns about whitespace that is easy to paste and hard to see. */
export function checkedPassword({ output }: HasOutput, password: string, subject = 'the password'): string {
  if (/\s$/.test(password)) output.err(`Warning: ${subject} ends with white space, which counts as part of it.\n`);
  else if (/[\r\n]/.test(password))
    output.err(`Warning: ${subject} has several lines, which all count as part of it.\n`);
  return password;
}

export function readPasswordFile(session: HasOutput, path: string): string {
  try {
    return checkedPassword(session, readPassword(path), `the password in ${visibleText(path)}`);
  } catch (cause) {
    throw badArguments(errorText(cause));
  }
}
