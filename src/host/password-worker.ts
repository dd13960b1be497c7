/** A thread that runs bcrypt. `workerData` is its priority. */
import { readlinkSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { basename } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/bcrypt';

export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string };

export type Priority = 'usual' | 'lowest';

if (workerData === ('lowest' satisfies Priority)) lowerPriority();
parentPort?.on('message', (task: PasswordTask) => parentPort?.postMessage(resultOf(task)));

function resultOf(task: PasswordTask): string | boolean {
  if (task.kind === 'check') return verifySync(task.password, task.hash);
  // Go writes the version 2a, and no other. The versions differ only for passwords of more than 255 bytes.
  return `$2a${hashSync(task.password, task.cost).slice(3)}`;
}

/** On Linux, each thread has its own priority. Elsewhere, this would change the priority of the whole process. */
function lowerPriority(): void {
  if (process.platform !== 'linux') return;
  try {
    setPriority(Number(basename(readlinkSync('/proc/thread-self'))), constants.priority.PRIORITY_LOW);
  } catch {
    // Without /proc, the thread keeps its priority.
  }
}
