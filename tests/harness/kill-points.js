// @ts-check
/** Kills a member at each step of some work on its files, one start after the other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tempDir } from './scope.js';
import { call } from './stored-state.js';
import { waitFor } from './wait.js';

/** @import { Member } from './member.js' */

/** A module for `--require`. Steps are the calls that change files, and the transactions of the catalog. */
const killer = `
const fs = require('node:fs');
let left = Number(process.env.KILL_AT);
let hasBegun = false;
const step = () => hasBegun && --left === 0 && process.kill(process.pid, 'SIGKILL');
for (const name of ['writeSync', 'writeFileSync', 'renameSync', 'rmSync', 'mkdirSync', 'chmodSync', 'linkSync', 'copyFileSync', 'openSync']) {
  const real = fs[name];
  fs[name] = (target, ...rest) => {
    hasBegun ||= String(target).endsWith(process.env.KILL_FROM);
    if (target !== 1 && target !== 2 && !(name === 'openSync' && ['r', fs.constants.O_RDONLY].includes(rest[0]))) step();
    return real(target, ...rest);
  };
}
// The seal is encoded inside each transaction.
const { writeDoubleLE } = Buffer.prototype;
Buffer.prototype.writeDoubleLE = function (...args) {
  if (this.length === 16) step();
  return writeDoubleLE.apply(this, args);
};
require('node:module').syncBuiltinESMExports();
`;

/**
 * Starts a member. Resolves to true when it answers, also with an alarm, and to false if its process ends instead.
 *
 * @param {Member} member
 */
export async function serves(member) {
  const { process: started } = member.start();
  const ask = () => call(member.url, 'memberList').catch((cause) => /user(%20| )name/.test(cause.message));
  await waitFor('the member to serve or to end', async () => !started?.isRunning || (await ask()));
  return started?.isRunning === true;
}

/**
 * Starts the member again and again, and lets each start get one step further, until one serves. Returns their number.
 *
 * @param {import('./scope.js').Scope} scope
 * @param {Member} member
 * @param {object} plan
 * @param {string} plan.from Steps count from the first use of a path with this end.
 * @param {() => void} plan.before Resets the files.
 * @param {(step: number) => Promise<void>} plan.after Called once the member has been killed.
 */
export async function killAtEachStep(scope, member, { from, before, after }) {
  const preload = join(tempDir(scope), 'killer.cjs');
  writeFileSync(preload, killer);
  for (let step = 1; ; step++) {
    before();
    Object.assign(process.env, { NODE_OPTIONS: `--require=${preload}`, KILL_AT: String(step), KILL_FROM: from });
    const started = serves(member);
    delete process.env.NODE_OPTIONS;
    const hasServed = await started;
    if ((await member.stop('SIGKILL')) !== 'SIGKILL') throw new Error(`step ${step} failed: ${member.process?.tail}`);
    await after(step);
    if (hasServed) return step;
  }
}
