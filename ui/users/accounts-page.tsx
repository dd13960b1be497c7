/** The users and roles page, with an access check. */

import { signal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { canManage } from '../api/access';
import { cluster } from '../api/cluster';
import { isDenial } from '../api/errors';
import { usePolled } from '../api/polled';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { showConfirmation } from '../components/confirmation';
import { Refusal } from '../components/list-notes';
import { TextInput } from '../components/text-input';
import { type Form, isProtected, roleForms, switchForm, userForms } from './forms';
import { shownName, shownRange } from './permission';
import { type Accounts, readAccounts, roleThatAllows, shownAccess } from './store';

type Open = (form: Form) => void;

export function AccountsPage() {
  const isEnabled = cluster.value?.hasUsers === true;
  const known = useRef<Accounts | undefined>(undefined);
  const { data: found, error, refresh } = usePolled(() => readAccounts(known.current), String(isEnabled));
  known.current = found;
  const open: Open = (form) =>
    showConfirmation({ ...form, run: (filled, running) => form.run(filled, running).finally(refresh) });
  const name = cluster.value?.access.user ?? '';
  return (
    <div class="page">
      <header>
        <h1>{t('Users and roles')}</h1>
        {cluster.value !== undefined && (
          <span class="quiet grow">
            {isEnabled
              ? t('Authentication is enabled.')
              : t('Authentication is disabled: anyone who can reach a member has full access.')}
          </span>
        )}
        {found !== undefined && canManage.value && (
          <button type="button" onClick={() => open(switchForm(isEnabled))}>
            {isEnabled ? t('Disable authentication…') : t('Enable authentication…')}
          </button>
        )}
      </header>
      <Refusal reason={error} />
      {isDenial(error) && name !== '' && <Command text={shellCommand('quoratectl user get', name)} />}
      {found !== undefined && (
        <>
          {found.users.length > 0 && <AccessCheck found={found} />}
          <div class="halves">
            <UserList found={found} open={open} />
            <RoleList found={found} open={open} />
          </div>
        </>
      )}
    </div>
  );
}

const typedKey = signal('');

const checkedUser = signal('');
const checkedAccess = signal<'READ' | 'WRITE'>('READ');

function AccessCheck({ found }: { found: Accounts }) {
  const { name = '' } = found.users.find((each) => each.name === checkedUser.value) ?? found.users[0] ?? {};
  const access = checkedAccess.value;
  const key = typedKey.value;
  const role = roleThatAllows(found, name, access, key);
  return (
    <section class="ask">
      <div class="question">
        <span>{t('Can')}</span>
        <select
          aria-label={t('User')}
          value={name}
          onChange={(event) => (checkedUser.value = event.currentTarget.value)}
        >
          {found.users.map((each) => (
            <option key={each.name} value={each.name}>
              {shownName(each.name)}
            </option>
          ))}
        </select>
        <select
          aria-label={t('Access')}
          value={access}
          onChange={(event) => (checkedAccess.value = event.currentTarget.value === 'WRITE' ? 'WRITE' : 'READ')}
        >
          <option value="READ">{t('read')}</option>
          <option value="WRITE">{t('write')}</option>
        </select>
        <TextInput aria-label={t('Key')} placeholder={t('a key')} spellcheck={false} text={typedKey} />
        <span>?</span>
      </div>
      {key !== '' && (
        <p role="status">
          <b>{role === undefined ? t('No.') : t('Yes.')}</b>{' '}
          {role === undefined
            ? t('{name} has no role that allows this access.', { name: shownName(name) })
            : t('The role {role} allows this access.', { role: shownName(role) })}
        </p>
      )}
    </section>
  );
}

function UserList({ found, open }: { found: Accounts; open: Open }) {
  const { users } = found;
  return (
    <section>
      <div class="head">
        <h2 class="grow">{t('Users')}</h2>
        {canManage.value && <ActionButtons open={open} forms={[userForms.add()]} />}
      </div>
      <table>
        <tbody>
          {users.map(({ name, roles }) => (
            <tr key={name}>
              <th scope="row">{shownName(name)}</th>
              <td>{roles.map(shownName).join(', ') || <span class="quiet">{t('no role')}</span>}</td>
              {canManage.value && (
                <td>
                  <ActionButtons
                    open={open}
                    about={shownName(name)}
                    forms={[
                      userForms.roles(found, name),
                      userForms.password(name),
                      ...(isProtected(name) ? [] : [userForms.remove(found, name)]),
                    ]}
                  />
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
      {users.length === 0 && <p class="quiet">{t('There are no users. Create the user root first.')}</p>}
    </section>
  );
}

function RoleList({ found, open }: { found: Accounts; open: Open }) {
  const { roles } = found;
  return (
    <section>
      <div class="head">
        <h2 class="grow">{t('Roles')}</h2>
        {canManage.value && <ActionButtons open={open} forms={[roleForms.add()]} />}
      </div>
      <table>
        <tbody>
          {roles.map(({ name, permissions }) => (
            <tr key={name}>
              <th scope="row">{shownName(name)}</th>
              <td>
                {name === 'root' && t('full access')}
                {permissions.map((each) => (
                  <div class="permission" key={`${each.type}${shownRange(each)}`}>
                    {shownAccess(each.type)} <code>{shownRange(each)}</code>
                    {canManage.value && (
                      <ActionButtons
                        open={open}
                        forms={[roleForms.revoke(found, name, each)]}
                        about={shownRange(each)}
                      />
                    )}
                  </div>
                ))}
              </td>
              {canManage.value && (
                <td>
                  {name !== 'root' && (
                    <ActionButtons
                      open={open}
                      about={shownName(name)}
                      forms={[roleForms.grant(found, name), roleForms.remove(found, name)]}
                    />
                  )}
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** A row's action buttons. `about` distinguishes the rows for screen readers. */
function ActionButtons({ forms, about = '', open }: { forms: readonly Form[]; about?: string; open: Open }) {
  return (
    <div class="acts">
      {forms.map((form) => (
        <button
          type="button"
          class="plain"
          key={form.title}
          title={form.title}
          aria-label={`${form.button}… ${about}`}
          onClick={() => open(form)}
        >
          {form.button}…
        </button>
      ))}
    </div>
  );
}
