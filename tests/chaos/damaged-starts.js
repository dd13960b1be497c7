// @ts-check
/**
 * Starts a member on damaged copies of a data directory, one after the other, and prints a line of JSON for each. It is a
 * process of its own, because a start may end it.
 *
 *     node damaged-starts.js PLAN FIRST
 */
import { readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { startMember } from '../../dist/index.js';
import { call, logIn, readState } from '../harness/stored-state.js';
import { writeDamaged } from './damages.js';

/** @import { Damage, StoredFile } from './damages.js' */

/**
 * @typedef {{ files: StoredFile[], damages: Damage[], expected: unknown, scratch: string }} Plan
 */

/** @type {Plan} */
const plan = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8'));

/** @param {string} dir */
async function outcomeOf(dir) {
  let member;
  try {
    member = await startMember({ dir, member: { servesV2: true } });
  } catch (cause) {
    const { message, whatToDo = '' } = /** @type {Error & { whatToDo?: string }} */ (cause);
    return { refusal: `${message}; ${whatToDo}` };
  }
  try {
    const state = JSON.parse(JSON.stringify(await readState(member.clientUrl, { users: true, v2: true })));
    if (!isDeepStrictEqual(state, plan.expected)) return { wrong: JSON.stringify(state).slice(0, 300) };
    // Damage to the list of free pages would only show after a write.
    await call(member.clientUrl, 'leaseRevoke', { ID: 1 }, await logIn(member.clientUrl));
    await member.close();
    checkCatalog(join(dir, 'member', 'snap', 'values'));
    return { isRight: true };
  } catch (cause) {
    return { wrong: String(cause) };
  } finally {
    await member.close();
  }
}

const first = Number(process.argv[3]);
// A fresh process now and then keeps the descriptors of refused starts from adding up.
for (const [i, damage] of plan.damages.slice(first, first + 400).entries()) {
  const dir = join(plan.scratch, String(first + i));
  writeDamaged(dir, plan.files, damage);
  writeSync(1, `${JSON.stringify(await outcomeOf(dir))}\n`);
  rmSync(dir, { recursive: true });
}
process.exit(0);
