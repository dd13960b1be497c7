/** A thread that runs bcrypt. */
import { randomBytes } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/bcrypt';
import { nextSaltPrefix } from '../auth/passwords.js';

export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number; readonly present?: string | undefined }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string };

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
/** bcrypt has a base64 alphabet of its own. */
const [ofBcrypt, ofBase64] = [`./${digits}`, `${digits}+/`];

parentPort?.on('message', (task: PasswordTask) => parentPort?.postMessage(resultOf(task)));

function resultOf(task: PasswordTask): string | boolean {
  if (task.kind === 'check') return verifySync(task.password, task.hash);
  const { password, cost, present } = task;
  const salt = randomBytes(16);
  const kept = present !== undefined && verifySync(password, present) ? nextSaltPrefix(present) : undefined;
  if (kept !== undefined)
    salt.write(
      kept.replace(/./g, (digit) => ofBase64.charAt(ofBcrypt.indexOf(digit))),
      'base64',
    );
  // Go always writes bcrypt version 2a. The versions differ only for passwords longer than 255 bytes.
  return `$2a${hashSync(password, cost, salt).slice(3)}`;
}
