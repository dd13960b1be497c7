/** Loads users and roles, and computes which keys they can access. */

import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { fetchJson } from '../api/api';
import { binaryStringOf, bytesOf, fromBase64, shownKey, toBase64, typedKey } from '../api/bytes';
import { errorMessage } from '../api/errors';
import { t } from '../app/texts';
import { inParallel } from '../leases/in-parallel';

export interface Permission {
  readonly type: 'READ' | 'WRITE' | 'READWRITE';
  readonly key: Uint8Array;
  /** Empty for a single key; one zero byte for all keys from `key` on. */
  readonly end: Uint8Array;
}

export interface Accounts {
  /** It changes with each change of a user or a role. */
  readonly revision: string | undefined;
  readonly readMs: number;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}

interface Perm {
  readonly permType?: Permission['type'];
  readonly key?: string;
  readonly range_end?: string;
}

/** A cluster that was replaced or restored may have other users at the same revision. */
const trustedMs = 20_000;

/** Reads all users and roles. That takes a request for each, so `known` is returned if it is still current. */
export async function readAccounts(known?: Accounts): Promise<Accounts> {
  const { authRevision: revision } = await fetchJson<{ authRevision?: string }>('v3/auth/status', {});
  // This also fails if the caller may no longer see `known`.
  const { users = [] } = await fetchJson<{ users?: string[] }>('v3/auth/user/list', {});
  if (revision !== undefined && known?.revision === revision && performance.now() - known.readMs < trustedMs)
    return known;
  const { roles = [] } = await fetchJson<{ roles?: string[] }>('v3/auth/role/list', {});
  const readUser = async (name: string) => ({
    name,
    roles: (await fetchJson<{ roles?: string[] }>('v3/auth/user/get', { name })).roles ?? [],
  });
  const readRole = async (name: string) => ({
    name,
    permissions: ((await fetchJson<{ perm?: Perm[] }>('v3/auth/role/get', { role: name })).perm ?? []).map(
      permissionOf,
    ),
  });
  return {
    revision,
    readMs: performance.now(),
    users: await readEach(users, readUser),
    roles: await readEach(roles, readRole),
  };
}

/** Skips the names that have been deleted since they were listed. */
async function readEach<T>(names: readonly string[], read: (name: string) => Promise<T>): Promise<readonly T[]> {
  const skip = (cause: unknown) => (errorMessage(cause).includes('name not found') ? undefined : Promise.reject(cause));
  return (await inParallel(names, (name) => read(name).catch(skip))).filter((found) => found !== undefined);
}

export const shownAccess = (type: Permission['type']): string =>
  ({ READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') })[type];

const permissionOf = ({ permType = 'READ', key = '', range_end: end = '' }: Perm): Permission => ({
  type: permType,
  key: fromBase64(key),
  end: fromBase64(end),
});

/** Formats a range: `app/…` for a prefix, and `a to b` otherwise. */
export function shownRange({ key, end }: Permission): string {
  const from = shownKey(key);
  if (end.length === 0) return from;
  if (toBase64(end) === toBase64(rangeEndOfPrefix(key))) return `${from}…`;
  if (end.length === 1 && end[0] === 0)
    return key.length === 1 && key[0] === 0 ? t('all keys') : t('all keys from {key} on', { key: from });
  return `${from} – ${shownKey(end)}`;
}

/** Parses `app/…` as a prefix, and anything else as a single key. */
export function typedRange(text: string): Pick<Permission, 'key' | 'end'> {
  const isPrefix = /(…|\*|\.\.\.)$/.test(text);
  const key = typedKey(text.replace(/(…|\*|\.\.\.)$/, ''));
  // An empty key cannot be granted, so the range of all keys starts at the zero byte.
  if (isPrefix && key.length === 0) return { key: new Uint8Array(1), end: new Uint8Array(1) };
  return { key, end: isPrefix ? rangeEndOfPrefix(key) : new Uint8Array(0) };
}

export const wireRange = ({ key, end }: Pick<Permission, 'key' | 'end'>) => ({
  key: toBase64(key),
  range_end: toBase64(end),
});

/** Finds a role that gives the user this access to the key. Returns undefined if there is none. */
export function roleThatAllows(
  { users, roles }: Accounts,
  user: string,
  access: 'READ' | 'WRITE',
  key: string,
): string | undefined {
  const granted = users.find(({ name }) => name === user)?.roles ?? [];
  if (granted.includes('root')) return 'root';
  const wanted = binaryStringOf(bytesOf(key));
  return roles.find(
    ({ name, permissions }) =>
      granted.includes(name) && permissions.some((each) => each.type.includes(access) && covers(each, wanted)),
  )?.name;
}

function covers(permission: Permission, wanted: string): boolean {
  const [from, to] = [binaryStringOf(permission.key), binaryStringOf(permission.end)];
  return to === '' ? wanted === from : from <= wanted && (to === '\0' || wanted < to);
}
