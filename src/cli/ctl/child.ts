/** Runs a program that the user has named on the command line. */

import { isUtf8 } from 'node:buffer';
import { type StdioOptions, spawn } from 'node:child_process';
import { accessSync, closeSync, constants, openSync, readFileSync, readlinkSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { quote } from '../../base/text/go-text.js';
import { outlivesHangup } from '../../host/process/signals.js';
import { argumentBytes } from './argument-bytes.js';

const nohup = '/usr/bin/nohup';

export interface ChildFailure {
  readonly exitCode: number;
  /** The error in Go's format, such as `exit status 7`. */
  readonly text: string;
}

/** Runs a program with our stdout and stderr and the extra environment `variables`. Returns undefined if it succeeds. */
export async function runChild(
  [program = '', ...args]: readonly string[],
  variables: Readonly<Record<string, string>>,
): Promise<ChildFailure | undefined> {
  // Node would replace invalid UTF-8, so the argument could name another file.
  if (![program, ...args].every((word) => isUtf8(argumentBytes(word))))
    return { exitCode: 1, text: `exec: ${quote(program)}: an argument is not valid UTF-8` };
  // Flush stdout first, so that the child's output does not interleave with ours.
  if (process.stdout.writableLength > 0) await new Promise((resolve) => process.stdout.write('', resolve));
  const env = { ...process.env, ...variables };
  // Node resets an ignored SIGHUP in children, so use `nohup`, unless it would mask a spawn error as an exit code.
  const usesNohup = outlivesHangup && canStart(nohup) && canStart(program);
  const child = spawn(usesNohup ? nohup : program, usesNohup ? [program, ...args] : args, {
    env,
    stdio: childDescriptors(),
  });
  return new Promise((resolve) => {
    child.once('error', (cause) => resolve({ exitCode: 1, text: spawnErrorText(program, cause) }));
    child.once('exit', (code, signal) => {
      if (code === 0) resolve(undefined);
      else resolve({ exitCode: code ?? 1, text: code === null ? `signal: ${signal}` : `exit status ${code}` });
    });
  });
}

function canStart(program: string): boolean {
  const folders = (process.env.PATH ?? '/usr/bin:/bin').split(':');
  return (program.includes('/') ? [program] : folders.map((folder) => join(folder, program))).some(
    (path) => isExecutable(path) && isExecutable(interpreterOf(path) ?? path),
  );
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns the interpreter in a script's `#!` line. Like the kernel, it keeps a carriage return in the name. */
function interpreterOf(path: string): string | undefined {
  const head = Buffer.alloc(256);
  try {
    const file = openSync(path, 'r');
    readSync(file, head);
    closeSync(file);
  } catch {
    // A binary can be executable without being readable.
  }
  return /^#![ \t]*([^ \t\n]+)/.exec(head.toString())?.[1];
}

let inherited: ('ignore' | number)[] | undefined;

/** As in etcdctl, a child gets no stdin, but keeps the other inherited descriptors that we can recognize. */
export function childDescriptors(): StdioOptions {
  inherited ??= inheritedDescriptors();
  return ['ignore', 'inherit', 'inherit', ...inherited];
}

/**
 * Finds which of descriptors 3 to 16 were inherited, because Node closes them in children. Skips those that look like
 * Node's own: anonymous, non-blocking, or both ends of one pipe. Requires Linux's `/proc`.
 */
function inheritedDescriptors(): ('ignore' | number)[] {
  const open = Array.from({ length: 30 }, (_, at) => descriptorInfo(3 + at));
  return open.slice(0, 14).map((file, at) => {
    // Keep duplicates of a stdout or stderr socket (`3>&1`). They are non-blocking only because Node set that flag.
    if (file?.name.startsWith('socket:') && [1, 2].some((each) => descriptorInfo(each)?.name === file.name))
      return 3 + at;
    if (file === undefined || file.name.startsWith('anon_inode:') || file.flags & constants.O_NONBLOCK) return 'ignore';
    const hasOtherEnd = open.some(
      (other) => other?.name === file.name && (other.flags ^ file.flags) & constants.O_WRONLY,
    );
    return file.name.startsWith('pipe:') && hasOtherEnd ? 'ignore' : 3 + at;
  });
}

function descriptorInfo(descriptor: number): { readonly name: string; readonly flags: number } | undefined {
  try {
    const [, flags = ''] = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1')) ?? [];
    return { name: readlinkSync(`/proc/self/fd/${descriptor}`), flags: Number.parseInt(flags, 8) };
  } catch {
    return undefined;
  }
}

export function spawnErrorText(program: string, { code, message }: NodeJS.ErrnoException): string {
  return `exec: ${quote(program)}: ${code === 'ENOENT' ? 'executable file not found in $PATH' : message}`;
}
