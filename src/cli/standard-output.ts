/** Writes to stdout and stderr. The program exits quietly if a reader such as `head` closes the pipe. */

import { withoutCredentials } from '../base/redact.js';
import { visibleLines } from '../base/visible-text.js';
import type { Output } from './command-tree.js';

/** The exit code of a process killed by SIGPIPE. Node ignores that signal, so we emulate it. */
const brokenPipe = 141;

export function standardOutput(): Output {
  process.stdout.on('error', ({ code }: NodeJS.ErrnoException) => {
    if (code === 'EPIPE') process.exit(brokenPipe);
    process.stderr.write(`Error: write stdout: ${code}\n`);
    process.exit(1);
  });
  return {
    out: (text) => void process.stdout.write(text),
    // Sanitize errors, because they may quote stored data or credentials.
    err: (text) => void process.stderr.write(visibleLines(withoutCredentials(text))),
  };
}
