/** Loads users and roles, and computes which keys they can access. */

import { fetchJson } from '../api/api';
import { fromBase64, toBase64 } from '../api/bytes';
import { errorMessage } from '../api/errors';
import { t } from '../app/texts';
import { inParallel } from '../leases/in-parallel';
import { covers, type Permission } from './permission';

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
  return roles.find(
    ({ name, permissions }) =>
      granted.includes(name) && permissions.some((each) => each.type.includes(access) && covers(each, key)),
  )?.name;
}
