/** A thread that runs bcrypt. */
import { randomBytes } from 'node:crypto';
import { parentPort } from 'node:worker_threads';
import { hashSync, verifySync } from '@node-rs/bcrypt';
import { nextSaltPrefix } from '../auth/passwords.js';

export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number; readonly oldHash?: string | undefined }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string };

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
/** bcrypt has a base64 alphabet of its own. */
const [bcryptDigits, base64Digits] = [`./${digits}`, `${digits}+/`];

parentPort?.on('message', (task: PasswordTask) => parentPort?.postMessage(resultOf(task)));

function resultOf(task: PasswordTask): string | boolean {
  if (task.kind === 'check') return verifySync(task.password, task.hash);
  const { password, cost, oldHash } = task;
  const salt = randomBytes(16);
  const saltPrefix = oldHash !== undefined && verifySync(password, oldHash) ? nextSaltPrefix(oldHash) : undefined;
  if (saltPrefix !== undefined)
    salt.write(
      saltPrefix.replace(/./g, (digit) => base64Digits.charAt(bcryptDigits.indexOf(digit))),
      'base64',
    );
  // Go always writes bcrypt version 2a. The versions differ only for passwords longer than 255 bytes.
  return `$2a${hashSync(password, cost, salt).slice(3)}`;
}
