/** Runs a program that the user has named on the command line. */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { quote } from '../../base/go-text.js';
import { outlivesHangup } from '../../host/process/signals.js';

const nohup = '/usr/bin/nohup';

export interface ChildFailure {
  readonly exitCode: number;
  /** The error in Go's format, such as `exit status 7`. */
  readonly text: string;
}

/** Runs a program with our stdout and stderr and the extra environment `variables`. Returns undefined if it succeeds. */
export function runChild(
  [program = '', ...args]: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<ChildFailure | undefined> {
  const env = { ...process.env, ...variables };
  // Node does not pass an ignored SIGHUP on to its children.
  const isNohup = outlivesHangup && existsSync(nohup);
  const child = spawn(isNohup ? nohup : program, isNohup ? [program, ...args] : args, {
    env,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  return new Promise((resolve) => {
    child.once('error', (cause) => resolve({ exitCode: 1, text: startFaultText(program, cause) }));
    child.once('exit', (code, signal) => {
      if (code === 0) resolve(undefined);
      else resolve({ exitCode: code ?? 1, text: code === null ? `signal: ${signal}` : `exit status ${code}` });
    });
  });
}

/** Why a program could not be started. */
export function startFaultText(program: string, { code, message }: NodeJS.ErrnoException): string {
  return `exec: ${quote(program)}: ${code === 'ENOENT' ? 'executable file not found in $PATH' : message}`;
}
