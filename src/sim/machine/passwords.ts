/** Simulates bcrypt's latency: password operations run one at a time. The hashes are plain text. */
import type { PasswordCall, Passwords } from '../../auth/passwords.js';
import { plainPasswords } from '../../server/fixtures/plain-passwords.js';

/** `later` must run its argument in the process, after the duration of one password operation. */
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
