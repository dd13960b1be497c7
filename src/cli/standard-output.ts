/** Where programs print. A reader that has seen enough, such as `head`, ends them without a complaint. */

import { withoutCredentials } from '../base/redact.js';
import { visibleLines } from '../base/visible-text.js';
import type { Output } from './command-tree.js';

/** As if the signal SIGPIPE had ended the program, which Node ignores. */
const brokenPipe = 141;

export function standardOutput(): Output {
  process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'EPIPE') process.exit(brokenPipe);
    process.stderr.write(`Error: write stdout: ${code}\n`);
    process.exit(1);
  });
  return {
    out: (text) => void process.stdout.write(text),
    // Errors quote what members and files have stored, and what the user has typed.
    err: (text) => void process.stderr.write(visibleLines(withoutCredentials(text))),
  };
}
