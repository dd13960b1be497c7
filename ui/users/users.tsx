/** The users and roles page, with an access check. */

import { useEffect, useState } from 'preact/hooks';
import { shellCommand } from '../../src/base/text/shell-word';
import { canManage } from '../api/access';
import { cluster } from '../api/cluster';
import { token } from '../app/session';
import { t } from '../app/texts';
import { Command } from '../components/command';
import { showConfirmation } from '../components/confirmation';
import { type Form, roleForms, switchForm, userForms } from './forms';
import { type Accounts, readAccounts, refusal, roleThatAllows, shownRange, store } from './store';

export function Users() {
  const isEnabled = cluster.value?.hasUsers === true;
  // What the user may see changes with each login.
  useEffect(() => void readAccounts(), [isEnabled, token.value]);
  const found = store.value;
  const isKnown = found !== undefined && cluster.value !== undefined;
  return (
    <div class="page">
      <header>
        <h1>{t('Users and roles')}</h1>
        {isKnown && (
          <span class="quiet grow">
            {isEnabled
              ? t('Authentication is enabled.')
              : t('Authentication is disabled: anyone who can reach a member has full access.')}
          </span>
        )}
        {isKnown && canManage.value && (
          <button type="button" onClick={() => open(switchForm(isEnabled))}>
            {isEnabled ? t('Disable authentication…') : t('Enable authentication…')}
          </button>
        )}
      </header>
      {refusal.value !== '' && <Refusal />}
      {found !== undefined && refusal.value === '' && (
        <>
          {found.users.length > 0 && <AccessCheck found={found} />}
          <div class="halves">
            <UserList {...found} />
            <RoleList {...found} />
          </div>
        </>
      )}
    </div>
  );
}

function Refusal() {
  const name = cluster.value?.access.user ?? '';
  return (
    <div class="empty">
      <p>{t('Viewing users and roles requires the root role.')}</p>
      <code>{refusal.value}</code>
      {name !== '' && <Command text={shellCommand('quoratectl user get', name)} />}
    </div>
  );
}

function AccessCheck({ found }: { found: Accounts }) {
  const [chosen, setName] = useState('');
  const { name = '' } = found.users.find((each) => each.name === chosen) ?? found.users[0] ?? {};
  const [access, setAccess] = useState<'READ' | 'WRITE'>('READ');
  const [key, setKey] = useState('');
  const role = roleThatAllows(found, name, access, key);
  return (
    <section class="ask">
      <div class="question">
        <span>{t('Can')}</span>
        <select aria-label={t('User')} value={name} onChange={(event) => setName(event.currentTarget.value)}>
          {found.users.map((each) => (
            <option key={each.name} value={each.name}>
              {each.name}
            </option>
          ))}
        </select>
        <select
          aria-label={t('Access')}
          value={access}
          onChange={(event) => setAccess(event.currentTarget.value === 'WRITE' ? 'WRITE' : 'READ')}
        >
          <option value="READ">{t('read')}</option>
          <option value="WRITE">{t('write')}</option>
        </select>
        <input
          type="text"
          aria-label={t('Key')}
          placeholder={t('a key')}
          spellcheck={false}
          value={key}
          onInput={(event) => setKey(event.currentTarget.value)}
        />
        <span>?</span>
      </div>
      {key !== '' && (
        <p role="status">
          <b>{role === undefined ? t('No.') : t('Yes.')}</b>{' '}
          {role === undefined
            ? t('{name} has no role that allows this access.', { name })
            : t('The role {role} allows this access.', { role })}
        </p>
      )}
    </section>
  );
}

function UserList({ users, roles: all }: Accounts) {
  return (
    <section>
      <div class="head">
        <h2 class="grow">{t('Users')}</h2>
        {canManage.value && <ActionButtons forms={[userForms.add()]} />}
      </div>
      <table>
        <tbody>
          {users.map(({ name, roles }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>{roles.join(', ') || <span class="quiet">{t('no role')}</span>}</td>
              {canManage.value && (
                <td>
                  <ActionButtons
                    about={name}
                    forms={[userForms.roles(all, name, roles), userForms.password(name), userForms.remove(name)]}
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

function RoleList({ roles }: Accounts) {
  return (
    <section>
      <div class="head">
        <h2 class="grow">{t('Roles')}</h2>
        {canManage.value && <ActionButtons forms={[roleForms.add()]} />}
      </div>
      <table>
        <tbody>
          {roles.map(({ name, permissions }) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              <td>
                {name === 'root' && t('full access')}
                {permissions.map((each) => (
                  <div class="permission" key={`${each.type}${shownRange(each)}`}>
                    {{ READ: t('read'), WRITE: t('write'), READWRITE: t('read and write') }[each.type]}{' '}
                    <code>{shownRange(each)}</code>
                    {canManage.value && (
                      <ActionButtons forms={[roleForms.revoke(name, each)]} about={shownRange(each)} />
                    )}
                  </div>
                ))}
              </td>
              {canManage.value && (
                <td>
                  {name !== 'root' && (
                    <ActionButtons about={name} forms={[roleForms.grant(name), roleForms.remove(name)]} />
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

function open(form: Form): void {
  showConfirmation({
    ...form,
    async run(filled, running) {
      await form.run(filled, running);
      await readAccounts();
    },
  });
}

/** A row's action buttons. `about` distinguishes the rows for screen readers. */
function ActionButtons({ forms, about = '' }: { forms: readonly Form[]; about?: string }) {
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
