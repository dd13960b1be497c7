/** Writes to stdout and stderr. The program exits quietly if a reader such as `head` closes the pipe. */

import { once } from 'node:events';
import { fstatSync, writeFileSync } from 'node:fs';
import { withoutCredentials } from '../base/text/redact.js';
import { visibleLines } from '../base/text/visible-text.js';
import { isStandardOutput } from '../disk/offline/output-file.js';
import { reopenOutputPipes } from '../host/process/output-pipes.js';
import type { Output } from './command-tree.js';

/** The exit code of a process killed by SIGPIPE. Node ignores that signal, so we emulate it. */
const brokenPipeExitCode = 141;
/**
 * A command waits for a slow reader only beyond this much output. While it waits, as for a pager, the revision that it
 * reads may be compacted, and the rest of its output would be lost.
 */
const pendingBytesMax = 32 << 20;
let isLog = false;

export function standardOutput(): Output {
  reopenOutputPipes();
  process.stdout.on('error', onWriteError);
  return {
    out: fstatSync(1).isFile() ? writeToFile : (text) => void process.stdout.write(text),
    async drained() {
      if (process.stdout.writableLength > pendingBytesMax) await once(process.stdout, 'drain');
    },
    becomeLog() {
      isLog = true;
    },
    err(text) {
      if (isLog) process.stderr.off('error', onWriteError).on('error', onWriteError);
      // Sanitize errors, because they may quote stored data or credentials.
      process.stderr.write(visibleLines(withoutCredentials(text)));
    },
  };
}

/** Prints a message about the file at `path`. If that file is standard output, the message goes to standard error. */
export function reportOfOutput(output: Output, path: string, text: string): void {
  if (isStandardOutput(path)) output.err(text);
  else output.out(text);
}

/** Bypasses `process.stdout`, which ignores short writes and would silently truncate the file on a full disk. */
function writeToFile(text: string | Uint8Array): void {
  try {
    writeFileSync(1, text);
  } catch (cause) {
    onWriteError(cause as NodeJS.ErrnoException);
  }
}

function onWriteError({ code }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') process.exit(brokenPipeExitCode);
  if (isLog) return;
  process.stderr.write(`Error: write stdout: ${code}\n`);
  process.exit(1);
}
