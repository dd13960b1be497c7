/** Computes the changes that make a cluster's roles and users match a file. */
import { type Bytes, concatBytes, equalBytes, noBytes } from '../../base/bytes.js';
import { PermissionType } from '../../gen/api.js';

/** A permission as the server stores it. Ranges are compared as bytes, because decoding to text is lossy. */
export interface Grant {
  readonly permType: PermissionType;
  readonly key: Bytes;
  readonly rangeEnd: Bytes;
}

export interface DesiredRole {
  readonly name: string;
  /** At most one grant per key range. */
  readonly grants: readonly Grant[];
}

export interface DesiredUser {
  readonly name: string;
  readonly roles: readonly string[];
  /** Undefined if the user logs in with a certificate. */
  readonly password: string | undefined;
}

export interface DesiredState {
  readonly roles: readonly DesiredRole[];
  readonly users: readonly DesiredUser[];
}

/** The result of testing a user's password with a login. It is `unknown` while auth is disabled. */
export type PasswordState = 'matches' | 'differs' | 'absent' | 'unknown';

/** The cluster's current state, limited to the roles and users that the file names. */
export interface ObservedState {
  readonly isEnabled: boolean;
  readonly roles: ReadonlyMap<string, readonly Grant[]>;
  readonly users: ReadonlyMap<string, { readonly roles: readonly string[]; readonly password: PasswordState }>;
}

export type Change =
  | { readonly kind: 'addRole'; readonly role: string }
  | { readonly kind: 'grant' | 'revoke'; readonly role: string; readonly grant: Grant }
  | { readonly kind: 'addUser'; readonly user: string; readonly password: string | undefined }
  | { readonly kind: 'setPassword'; readonly user: string; readonly password: string }
  | { readonly kind: 'deleteUser'; readonly user: string }
  | { readonly kind: 'grantRole' | 'revokeRole'; readonly user: string; readonly role: string }
  | { readonly kind: 'enable' };

export const isSameRange = (a: Grant, b: Grant): boolean =>
  equalBytes(a.key, b.key) && equalBytes(a.rangeEnd, b.rangeEnd);

/** Returns the existing users who would gain or lose a password, which is only possible by recreating them. */
export function unchangeableUsers({ users }: DesiredState, observed: ObservedState): readonly DesiredUser[] {
  return users.filter(
    ({ name, password }) => observed.users.get(name)?.password === (password === undefined ? 'differs' : 'absent'),
  );
}

/**
 * Orders the changes so that no user temporarily gains access: a user leaves a role before the role gains a permission,
 * and joins it after it has lost its old ones. Otherwise grants come first, so clients keep their access.
 */
export function changesFor({ roles, users }: DesiredState, observed: ObservedState): Change[] {
  const missing = ['root', ...roles.map(({ name }) => name)].filter((role) => !observed.roles.has(role));
  const edits = roles.map((role) => roleEdit(role, observed.roles.get(role.name) ?? []));
  const userEdits = users.flatMap((user) => userChanges(user, observed));
  const joins = userEdits.filter((change) => 'role' in change).filter(({ kind }) => kind === 'grantRole');
  const leaves = userEdits.filter((change) => 'role' in change).filter(({ kind }) => kind === 'revokeRole');
  const rolesIn = (some: readonly { role: string }[]) => new Set(some.map(({ role }) => role));
  const left = rolesIn(leaves);
  const growing = rolesIn(edits.filter(({ gains, swaps }) => gains.length + swaps.length > 0));
  const shrinking = rolesIn(edits.filter(({ swaps, losses }) => swaps.length + losses.length > 0));
  const joined = rolesIn(joins);
  return [
    ...missing.map((role): Change => ({ kind: 'addRole', role })),
    ...userEdits.filter((change) => !('role' in change)),
    ...edits.flatMap(({ role, gains }) => (left.has(role) ? [] : gains)),
    ...joins.filter(({ role }) => !shrinking.has(role)),
    ...leaves.filter(({ role }) => growing.has(role)),
    ...edits.flatMap(({ role, gains }) => (left.has(role) ? gains : [])),
    ...edits.flatMap(({ swaps }) => swaps),
    ...edits.flatMap(({ role, losses }) => (joined.has(role) ? losses : [])),
    ...joins.filter(({ role }) => shrinking.has(role)),
    ...edits.flatMap(({ role, losses }) => (joined.has(role) ? [] : losses)),
    ...leaves.filter(({ role }) => !growing.has(role)),
    ...(observed.isEnabled ? [] : [{ kind: 'enable' } as const]),
  ];
}

/** Returns the changes to one role. A swap changes the permission type of a range, and so removes some access. */
function roleEdit({ name: role, grants }: DesiredRole, current: readonly Grant[]) {
  const isTypeChange = (grant: Grant) =>
    grant.permType !== PermissionType.READWRITE && current.some((each) => isSameRange(each, grant));
  const changesToGrant = (grant: Grant): Change[] => {
    const [same, ...copies] = current.filter((each) => isSameRange(each, grant));
    if (copies.length === 0 && same?.permType === grant.permType) return [];
    // A grant updates only the first permission with that start key. For later ones, etcd adds a duplicate.
    const isReplaced = copies.length === 0 && same === current.find(({ key }) => equalBytes(key, grant.key));
    const all = (kind: 'grant' | 'revoke', some: readonly Grant[]) => some.map((each) => ({ kind, role, grant: each }));
    if (same === undefined || isReplaced) return all('grant', [grant]);
    const temp = splitRange(grant).filter((piece) => ![...current, ...grants].some((each) => isSameRange(each, piece)));
    return [...all('grant', temp), ...all('revoke', [grant]), ...all('grant', [grant]), ...all('revoke', temp)];
  };
  // One revocation removes all entries of a range.
  const surplus = current.filter(
    (grant, at) => ![...grants, ...current.slice(0, at)].some((each) => isSameRange(each, grant)),
  );
  return {
    role,
    gains: grants.filter((grant) => !isTypeChange(grant)).flatMap(changesToGrant),
    swaps: grants.filter(isTypeChange).flatMap(changesToGrant),
    losses: surplus.map((grant): Change => ({ kind: 'revoke', role, grant })),
  };
}

/** Returns other ranges that cover the same keys. They preserve access while the range is revoked and regranted. */
function splitRange(grant: Grant): readonly Grant[] {
  const next = concatBytes([grant.key, Uint8Array.of(0)]);
  if (grant.rangeEnd.length === 0) return [{ ...grant, rangeEnd: next }];
  const first = { ...grant, rangeEnd: noBytes };
  return equalBytes(grant.rangeEnd, next)
    ? [first]
    : [
        { ...grant, rangeEnd: next },
        { ...grant, key: next },
      ];
}

function userChanges({ name: user, roles, password }: DesiredUser, observed: ObservedState): Change[] {
  const found = observed.users.get(user);
  // While auth is disabled, recreate the user, which is safe because nobody logs in. Setting a password has no effect
  // on a user created without one, and could leave root locked out.
  const existing = found?.password === 'unknown' ? undefined : found;
  const desired = new Set(user === 'root' ? [...roles, ...(found?.roles ?? [])] : roles);
  const current = existing?.roles ?? [];
  const changes: Change[] = [];
  if (found !== existing) changes.push({ kind: 'deleteUser', user });
  if (existing === undefined) changes.push({ kind: 'addUser', user, password });
  else if (existing.password === 'differs' && password !== undefined)
    changes.push({ kind: 'setPassword', user, password });
  for (const role of desired) if (!current.includes(role)) changes.push({ kind: 'grantRole', user, role });
  for (const role of current) if (!desired.has(role)) changes.push({ kind: 'revokeRole', user, role });
  return changes;
}
