/** The login form. The dashboard then has the permissions of that etcd user. */
import type { Cluster } from '../../src/http/ui-api/views';
import { fetchJson, logIn } from '../api/api';
import { endPauses } from '../api/pause';
import { usePolled } from '../api/polled';
import { Dialog } from '../components/dialog';
import { useSubmission } from '../components/submission';
import { InterruptedJob } from './notices';
import { checkAccess, logOut, mustLogIn, token, user, wantsLogin } from './session';
import { t } from './texts';

/** Nothing else polls while a login is required. */
async function leaveIfAuthIsOff(): Promise<void> {
  if (!mustLogIn.value) return;
  const { access } = await fetchJson<Cluster>('quorate/cluster?seconds=0&minutes=0');
  if (access.login !== 'none') return;
  if (token.value !== '') return logOut();
  checkAccess(access);
  mustLogIn.value = false;
  endPauses();
}

export function Login() {
  usePolled(leaveIfAuthIsOff);
  const { refusal, isSending, submit } = useSubmission((form) =>
    logIn(String(form.get('name')), String(form.get('password'))),
  );
  return (
    // A modal dialog, because nothing else can cover one that is already open.
    <Dialog kind="login" name={t('Log in')} closedBy="none" onClose={() => {}}>
      <form onSubmit={submit}>
        <svg class="mark" width="40" height="40" viewBox="0 0 24 24" aria-hidden="true">
          <path d="M2 6h5v16H2zM17 6h5v16h-5z" />
          <path class="leads" d="M9.5 2h5v20h-5z" />
        </svg>
        <h1>{user.value === '' || !mustLogIn.value ? t('Authentication required') : t('Your session has expired.')}</h1>
        <p class="quiet">
          {t('Log in as an etcd user. The permissions of that user determine what you can see and change.')}
        </p>
        <InterruptedJob />
        <label>
          {t('User name')}
          <input type="text" name="name" autocomplete="username" required autofocus defaultValue={user.value} />
        </label>
        <label>
          {t('Password')}
          <input type="password" name="password" autocomplete="current-password" required />
        </label>
        {refusal !== '' && (
          <p class="bad" role="alert">
            {t('Login failed.')} <code>{refusal}</code>
          </p>
        )}
        <button type="submit" class="main" aria-disabled={isSending}>
          {t('Log in')}
        </button>
        {mustLogIn.value && token.value !== '' && (
          <button type="button" onClick={logOut}>
            {t('Log out')}
          </button>
        )}
        {!mustLogIn.value && (
          <button type="button" onClick={() => (wantsLogin.value = false)}>
            {t('Cancel')}
          </button>
        )}
      </form>
    </Dialog>
  );
}
