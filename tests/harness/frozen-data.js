// @ts-check
/** Starts members on the data that released versions wrote. */
import { createHash } from 'node:crypto';
import { unpackFiles } from '../../dist/disk/fixtures/frozen-data.js';
import { Member } from './member.js';
import { readState } from './stored-state.js';

/** @import { FrozenItem } from '../../dist/disk/fixtures/frozen-data.js' */
/** @import { Kinds } from './stored-state.js' */

/** @type {(release: { dataFormat: number }) => Kinds} Format 1 has neither users nor v2 keys. */
export const kindsOf = ({ dataFormat }) => ({ users: dataFormat > 1, v2: dataFormat > 1 });

/** @type {(name: string, value: unknown) => unknown} */
const hashIfLong = (name, value) =>
  name === 'value' && String(value).length > 200 ? createHash('sha256').update(String(value)).digest('hex') : value;

/** @type {(member: Member, kinds: Kinds) => Promise<Record<string, unknown>>} The state as JSON, with long values hashed. */
export const recordedState = async ({ url }, kinds) =>
  JSON.parse(JSON.stringify(await readState(url, kinds), hashIfLong));

/**
 * Returns a member of this version that has not started yet.
 *
 * @param {import('./scope.js').Scope} scope
 * @param {FrozenItem} directory
 */
export async function memberOn(scope, { files }) {
  const member = await Member.create(scope, { flags: ['--enable-v2'] });
  unpackFiles(files, member.dataDir);
  return member;
}
