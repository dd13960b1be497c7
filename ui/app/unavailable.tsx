/** The placeholder for a page that needs a quorum, or a login confirmed by one. */
import type { ComponentChildren } from 'preact';
import { startup } from '../api/api';
import { cluster, connectionLoss, leader } from '../api/cluster';
import { hasQuorum } from '../live/facts';
import type { Page } from './pages';
import { linkTo } from './route';
import { askForLogin } from './session';
import { t } from './texts';

export function IfAvailable({ page, children }: { page: Page; children: ComponentChildren }) {
  // If the member has never reported the cluster's state, a page would show zeros as facts. A notice says why.
  const isUnknown = cluster.value === undefined && (startup.value ?? connectionLoss.value) !== undefined;
  if (isUnknown && page.id !== 'live') return null;
  const isLocal = cluster.value?.access.login === 'local';
  const isBarred = page.needs !== undefined && (isLocal || (page.needs === 'quorum' && !hasQuorum.value));
  if (!isBarred) return <>{children}</>;
  const mayLogIn = isLocal && leader.value !== undefined && hasQuorum.value;
  return (
    <div class="page">
      <header>
        <h1>{page.name()}</h1>
      </header>
      <div class="empty unavailable">
        <p>
          {isLocal
            ? t('You logged in while the cluster had no quorum. This session can only view the cluster status.')
            : t('This page needs a quorum. It will load when the quorum is restored.')}
        </p>
        {mayLogIn ? (
          <button type="button" class="main" onClick={askForLogin}>
            {t('Log in again')}
          </button>
        ) : (
          <a href={linkTo('live')}>{t('View cluster status')}</a>
        )}
      </div>
    </div>
  );
}
