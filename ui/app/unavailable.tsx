/** The placeholder for a page that needs a quorum, a login confirmed by one, or more than a learner serves. */
import type { ComponentChildren } from 'preact';
import { startup } from '../api/api';
import { isOnLearner } from '../api/can-change';
import { cluster, connectionLoss, leader } from '../api/cluster';
import { VoterLinks } from '../components/member-link';
import { hasQuorum } from '../live/facts';
import type { Page } from './pages';
import { linkTo } from './route';
import { askForLogin } from './session';
import { t } from './texts';

/** These pages consist of requests that a learner rejects. */
const notOnLearners = ['watch', 'leases', 'users', 'console'];

const hasLocalLogin = (): boolean => cluster.value?.access.login === 'local';

export const isUnavailable = ({ id, needs }: Page): boolean =>
  (isOnLearner.value && notOnLearners.includes(id)) ||
  (needs !== undefined && hasLocalLogin()) ||
  (needs === 'quorum' && !hasQuorum.value);

/** Whether another login would be confirmed by a quorum. */
export const mayLogInFully = (): boolean =>
  hasLocalLogin() && !isOnLearner.value && leader.value !== undefined && hasQuorum.value;

export const localLoginText = (): string =>
  t('Your login was checked only by this member. This session can only view the cluster status.');

export function IfAvailable({ page, children }: { page: Page; children: ComponentChildren }) {
  // If the member has never reported the cluster's state, a page would show zeros as facts. A notice says why.
  const isUnknown = cluster.value === undefined && (startup.value ?? connectionLoss.value) !== undefined;
  if (isUnknown && page.id !== 'live') return null;
  if (!isUnavailable(page)) return <>{children}</>;
  return (
    <div class="page">
      <header>
        <h1>{page.name()}</h1>
      </header>
      <div class="empty unavailable">
        <p>{reasonText(page)}</p>
        {isOnLearner.value ? (
          <VoterLinks />
        ) : mayLogInFully() ? (
          <LogInAgain kind="main" />
        ) : (
          <a href={linkTo('live')}>{t('View cluster status')}</a>
        )}
      </div>
    </div>
  );
}

export const LogInAgain = ({ kind }: { kind?: string }) => (
  <button type="button" class={kind} onClick={askForLogin}>
    {t('Log in again')}
  </button>
);

function reasonText({ id }: Page): string {
  if (isOnLearner.value)
    return notOnLearners.includes(id)
      ? t('This member is a learner, so this needs a voting member.')
      : t('This member is a learner. With a password, it shows only the cluster status.');
  return hasLocalLogin() ? localLoginText() : t('This page needs a quorum. It will load when the quorum is restored.');
}
