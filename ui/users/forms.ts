/** The confirmation dialogs and requests for changes to users and roles. */

import { equalBytes } from '../../src/base/bytes';
import { rangeEndOfPrefix } from '../../src/base/keys/range-ends';
import { type ShellFlags, shellCommand, type Word } from '../../src/base/text/shell-word';
import { fetchJson } from '../api/api';
import { cluster } from '../api/cluster';
import { t } from '../app/texts';
import type { Effect } from '../components/action';
import { type Confirmation, textIn } from '../components/confirmation';
import { effects, typeAfterGrant } from './effects';
import { type Permission, shownName, shownRange, typedRange } from './permission';
import { type Accounts, readAccounts, shownAccess, wireRange } from './store';

export interface Form extends Confirmation {
  /** The label of the button that opens the form. */
  readonly button: string;
}

/** Formats a permission's key range as quoratectl arguments. */
function rangeWords({ key, end }: Pick<Permission, 'key' | 'end'>): readonly (Word | ShellFlags)[] {
  const isZero = (bytes: Uint8Array) => bytes.length === 1 && bytes[0] === 0;
  const from = isZero(key) ? '' : key;
  if (end.length === 0) return [from];
  if (isZero(end)) return [{ 'from-key': true }, from];
  return equalBytes(end, rangeEndOfPrefix(key)) ? [{ prefix: true }, from] : [from, end];
}

/** Describes a change from the current users and roles. */
const effectOn = (known: Accounts, describe: (now: Accounts, form: FormData) => Effect) => async () => {
  const now = await readAccounts(known);
  return (form: FormData) => describe(now, form);
};

/** While authentication is enabled, the cluster rejects deleting the user root, or revoking its root role. */
export const isProtected = (user: string): boolean => user === 'root' && cluster.value?.hasUsers === true;

function newNameIn(form: FormData): string {
  const name = textIn(form, 'name');
  if (name !== name.trim()) throw new Error(t('A name must not begin or end with a space.'));
  return name;
}

export const userForms = {
  add: (): Form => ({
    button: t('Add user'),
    title: t('Add a user'),
    consequence: t('A user has no permissions until it is granted a role.'),
    command: (form) => shellCommand('quoratectl user add', textIn(form, 'name')),
    label: t('Add user'),
    fields: [
      { name: 'name', label: t('Name') },
      { name: 'password', label: t('Password'), isSecret: true },
    ],
    run: async (form) => fetchJson('v3/auth/user/add', { name: newNameIn(form), password: textIn(form, 'password') }),
  }),

  roles(known: Accounts, user: string): Form {
    // Choosing a role that the user already has revokes it.
    const isRevoked = (role: string) => known.users.some(({ name, roles }) => name === user && roles.includes(role));
    const all = [...new Set([...known.roles.map(({ name }) => name), 'root'])];
    const names = all.filter((role) => !(role === 'root' && isProtected(user)));
    return {
      button: t('Roles'),
      title: t('Roles of {name}', { name: shownName(user) }),
      consequence: t('The change applies to the next request from this user.'),
      command(form) {
        const role = textIn(form, 'role');
        return shellCommand(`quoratectl user ${isRevoked(role) ? 'revoke' : 'grant'}-role`, user, role);
      },
      label: t('Change'),
      fields: [
        {
          name: 'role',
          label: t('Role'),
          options: [
            ['', t('Choose…')],
            ...names.map(
              (name) =>
                [name, t(isRevoked(name) ? 'revoke {name}' : 'grant {name}', { name: shownName(name) })] as const,
            ),
          ],
        },
      ],
      readEffect: effectOn(known, (now, form) => {
        const role = textIn(form, 'role');
        return effects.changeRole(now, { user, role, isRevoked: isRevoked(role) });
      }),
      run(form) {
        const role = textIn(form, 'role');
        return isRevoked(role)
          ? fetchJson('v3/auth/user/revoke', { name: user, role })
          : fetchJson('v3/auth/user/grant', { user, role });
      },
    };
  },

  password: (name: string): Form => ({
    button: t('Password'),
    title: t('Change the password of {name}', { name: shownName(name) }),
    consequence: t('All clients of this user must log in again.'),
    command: shellCommand('quoratectl user passwd', name),
    label: t('Change password'),
    fields: [{ name: 'password', label: t('New password'), isSecret: true }],
    run: (form) => fetchJson('v3/auth/user/changepw', { name, password: textIn(form, 'password') }),
  }),

  remove: (known: Accounts, name: string): Form => ({
    button: t('Delete'),
    title: t('Delete user {name}?', { name: shownName(name) }),
    consequence: t('Clients of this user lose access immediately. No keys are deleted.'),
    command: shellCommand('quoratectl user delete', name),
    label: t('Delete {name}', { name: shownName(name) }),
    isDanger: true,
    readEffect: effectOn(known, (now) => effects.deleteUser(now, name)),
    run: () => fetchJson('v3/auth/user/delete', { name }),
  }),
};

export const roleForms = {
  add: (): Form => ({
    button: t('Add role'),
    title: t('Add a role'),
    consequence: t('A role allows nothing until it is granted a permission.'),
    command: (form) => shellCommand('quoratectl role add', textIn(form, 'name')),
    label: t('Add role'),
    fields: [{ name: 'name', label: t('Name') }],
    run: async (form) => fetchJson('v3/auth/role/add', { name: newNameIn(form) }),
  }),

  grant(known: Accounts, name: string): Form {
    let latest = known;
    const askedIn = (form: FormData): Permission => ({
      type: textIn(form, 'type') as Permission['type'],
      ...typedRange(textIn(form, 'range')),
    });
    const typeIn = (form: FormData) => typeAfterGrant(latest, name, askedIn(form));
    return {
      button: t('Grant'),
      title: t('Grant a permission to {name}', { name: shownName(name) }),
      consequence: t('It applies to all users with this role. End the key with * to match a prefix.'),
      command: (form) =>
        shellCommand(
          'quoratectl role grant-permission',
          name,
          typeIn(form).toLowerCase(),
          ...rangeWords(askedIn(form)),
        ),
      label: t('Grant permission'),
      fields: [
        {
          name: 'type',
          label: t('Access'),
          options: (['READ', 'WRITE', 'READWRITE'] as const).map((type) => [type, shownAccess(type)]),
        },
        { name: 'range', label: t('Key'), placeholder: 'app/*' },
      ],
      async readEffect() {
        const now = await readAccounts(latest);
        latest = now;
        return (form) => effects.grant(now, name, askedIn(form));
      },
      run: (form) =>
        fetchJson('v3/auth/role/grant', { name, perm: { permType: typeIn(form), ...wireRange(askedIn(form)) } }),
    };
  },

  revoke: (known: Accounts, role: string, permission: Permission): Form => ({
    button: t('Revoke'),
    title: t('Revoke access to {range}?', { range: shownRange(permission) }),
    consequence: t('Users with the role {role} lose access to these keys, unless another role grants it.', {
      role: shownName(role),
    }),
    command: shellCommand('quoratectl role revoke-permission', role, ...rangeWords(permission)),
    label: t('Revoke permission'),
    isDanger: true,
    readEffect: effectOn(known, (now) => effects.revoke(now, role, permission)),
    run: () => fetchJson('v3/auth/role/revoke', { role, ...wireRange(permission) }),
  }),

  remove: (known: Accounts, role: string): Form => ({
    button: t('Delete'),
    title: t('Delete role {role}?', { role: shownName(role) }),
    consequence: t('Users with this role lose its permissions.'),
    command: shellCommand('quoratectl role delete', role),
    label: t('Delete {name}', { name: shownName(role) }),
    isDanger: true,
    readEffect: effectOn(known, (now) => effects.deleteRole(now, role)),
    run: () => fetchJson('v3/auth/role/delete', { role }),
  }),
};

export const switchForm = (isEnabled: boolean): Form =>
  isEnabled
    ? {
        button: '',
        title: t('Disable authentication?'),
        consequence: t('Anyone who can reach a member will have full access. Users and roles are kept.'),
        command: 'quoratectl auth disable',
        label: t('Disable authentication'),
        isDanger: true,
        run: () => fetchJson('v3/auth/disable', {}),
      }
    : {
        button: '',
        title: t('Enable authentication?'),
        consequence: t(
          'Clients without credentials are rejected immediately. You need a user root with the root role, and its password.',
        ),
        command: 'quoratectl auth enable',
        label: t('Enable authentication'),
        run: () => fetchJson('v3/auth/enable', {}),
      };
