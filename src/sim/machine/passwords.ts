/** Passwords that take time, one after the other, as bcrypt does on its thread. The hashes stay readable. */
import type { PasswordCall, Passwords } from '../../auth/passwords.js';
import { plainPasswords } from '../../server/fixtures/plain-passwords.js';

/** `later` runs its argument in the process, once a password has had its time. */
export function queuedPasswords(later: (fn: () => void) => void): Passwords {
  const queue: (() => void)[] = [];
  const finishFirst = () => {
    const finish = queue.shift();
    if (queue.length > 0) later(finishFirst);
    finish?.();
  };
  const add = (call: PasswordCall, finish: () => void) => {
    if (queue.push(() => call.ended || finish()) === 1) later(finishFirst);
  };
  return {
    hash: (call, password, done) => add(call, () => plainPasswords.hash(call, password, done)),
    check: (call, password, hash, done) => add(call, () => plainPasswords.check(call, password, hash, done)),
  };
}
