/** Hashes or checks one password. */
import { randomBytes } from 'node:crypto';
import { nextSaltPrefix } from '../auth/passwords.js';

export type PasswordTask =
  | { readonly kind: 'hash'; readonly password: string; readonly cost: number; readonly present?: string | undefined }
  | { readonly kind: 'check'; readonly password: string; readonly hash: string };

/** The blocking functions of `@node-rs/bcrypt`, or those that run in Node's thread pool. */
export interface Bcrypt {
  hash(password: string, cost: number, salt: Uint8Array): string | Promise<string>;
  verify(password: string, hash: string): boolean | Promise<boolean>;
}

const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789';
/** bcrypt has a base64 alphabet of its own. */
const [ofBcrypt, ofBase64] = [`./${digits}`, `${digits}+/`];

export async function resultOf(task: PasswordTask, bcrypt: Bcrypt): Promise<string | boolean> {
  if (task.kind === 'check') return bcrypt.verify(task.password, task.hash);
  const { password, cost, present } = task;
  const salt = randomBytes(16);
  const kept = present !== undefined && (await bcrypt.verify(password, present)) ? nextSaltPrefix(present) : undefined;
  if (kept !== undefined)
    salt.write(
      kept.replace(/./g, (digit) => ofBase64.charAt(ofBcrypt.indexOf(digit))),
      'base64',
    );
  // Go always writes bcrypt version 2a. The versions differ only for passwords longer than 255 bytes.
  return `$2a${(await bcrypt.hash(password, cost, salt)).slice(3)}`;
}
