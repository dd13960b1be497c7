/** Describes what a change of users or roles would do: which permissions it moves, and for whom. */
import { equalBytes } from '../../src/base/bytes';
import { t } from '../app/texts';
import type { Effect } from '../components/action';
import { type Permission, shownName, shownRange } from './permission';
import { type Accounts, shownAccess } from './store';

const lineOf = (permission: Permission): string => `${shownAccess(permission.type)} ${shownRange(permission)}`;
const obsolete = (): Effect => ({ text: t('Someone else has already changed this.'), isObsolete: true });

const permissionsOf = ({ roles }: Accounts, role: string) => roles.find(({ name }) => name === role)?.permissions;
const rolesOf = ({ users }: Accounts, user: string) => users.find(({ name }) => name === user)?.roles;

/** The role's permissions for exactly this range. A grant replaces them, and a revocation removes them. */
const heldOn = (now: Accounts, role: string, { key, end }: Permission): readonly Permission[] =>
  permissionsOf(now, role)?.filter((held) => equalBytes(held.key, key) && equalBytes(held.end, end)) ?? [];

/** The type to send, so that a grant takes no access away. */
export const typeAfterGrant = (now: Accounts, role: string, asked: Permission): Permission['type'] =>
  heldOn(now, role, asked).every(({ type }) => type === asked.type) ? asked.type : 'READWRITE';

function usersText({ users }: Accounts, role: string): string {
  const names = users.filter(({ roles }) => roles.includes(role)).map(({ name }) => shownName(name));
  return names.length === 0
    ? t('No user has this role.')
    : t('Users with this role: {names}.', { names: names.join(', ') });
}

export const effects = {
  changeRole(now: Accounts, { user, role, isRevoked }: { user: string; role: string; isRevoked: boolean }): Effect {
    if (role === '') return { text: '' };
    if (rolesOf(now, user)?.includes(role) !== isRevoked) return obsolete();
    const items = role === 'root' ? [t('full access')] : (permissionsOf(now, role) ?? []).map(lineOf);
    if (items.length === 0) return { text: t('This role has no permissions.') };
    const text = isRevoked ? '{name} loses, unless another role grants it:' : '{name} gains:';
    return { text: t(text, { name: shownName(user) }), items };
  },

  deleteUser(now: Accounts, user: string): Effect {
    const items = rolesOf(now, user)?.map(shownName);
    if (items === undefined) return obsolete();
    return { text: items.length === 0 ? t('This user has no roles.') : t('Roles of this user:'), items };
  },

  grant(now: Accounts, role: string, asked: Permission): Effect {
    if (permissionsOf(now, role) === undefined) return obsolete();
    if (asked.key.length === 0) return { text: usersText(now, role) };
    const items = [lineOf({ ...asked, type: typeAfterGrant(now, role, asked) })];
    return { text: `${usersText(now, role)} ${t('The role will have:')}`, items };
  },

  revoke(now: Accounts, role: string, permission: Permission): Effect {
    const items = heldOn(now, role, permission).map(lineOf);
    return items.length === 0 ? obsolete() : { text: usersText(now, role), items };
  },

  deleteRole(now: Accounts, role: string): Effect {
    const items = permissionsOf(now, role)?.map(lineOf);
    return items === undefined ? obsolete() : { text: usersText(now, role), items };
  },
};
