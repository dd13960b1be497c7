/** A thread that runs bcrypt. */
import { parentPort } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/bcrypt';

export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string };

parentPort?.on('message', (task: PasswordTask) => parentPort?.postMessage(resultOf(task)));

function resultOf(task: PasswordTask): string | boolean {
  if (task.kind === 'check') return verifySync(task.password, task.hash);
  // Go always writes bcrypt version 2a. The versions differ only for passwords longer than 255 bytes.
  return `$2a${hashSync(task.password, task.cost).slice(3)}`;
}
