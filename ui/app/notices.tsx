/** The banners above a page. */
import type { Signal } from '@preact/signals';
import type { Startup } from '../../src/http/ui-api/views';
import { startup } from '../api/api';
import { isOnLearner, isReadOnly } from '../api/can-change';
import { cluster, connectionLoss, isRemoved } from '../api/cluster';
import { clock } from '../components/format';
import { dashboardUrlOf, MemberLink, VoterLinks } from '../components/member-link';
import { verdict } from '../live/facts';
import type { Page } from './pages';
import { linkTo, route } from './route';
import { interruptedJob, reloadCause } from './session';
import { t } from './texts';
import { isUnavailable, LogInAgain, localLoginText, mayLogInFully } from './unavailable';

export function Notices({ page }: { page: Page | undefined }) {
  return (
    <>
      <Dismissible cause={reloadCause} text={t('You have lost a permission, so this tab was cleared.')} />
      <InterruptedJob />
      <ProblemNotice isLive={page?.id === 'live'} />
      {page !== undefined && <LimitNotice page={page} />}
    </>
  );
}

/** Says why a page omits its buttons. */
function LimitNotice({ page }: { page: Page }) {
  if (page.hasActions && isReadOnly.value)
    return <p class="notice quiet read-only">{t('Read-only. To make changes here, start the member with --ui=on.')}</p>;
  if (isUnavailable(page) || !(page.hasActions || page.id === 'keys')) return null;
  if (isOnLearner.value)
    return (
      <p class="notice quiet read-only">
        {t('This member is a learner. It makes no changes, and its keys may be out of date.')}
        <VoterLinks />
      </p>
    );
  return mayLogInFully() ? (
    <p class="notice quiet read-only">
      {localLoginText()}
      <LogInAgain />
    </p>
  ) : null;
}

export const InterruptedJob = () => (
  <Dismissible
    cause={interruptedJob}
    text={t('A change of login has interrupted a job. It may be only partly done.')}
  />
);

function Dismissible({ cause, text }: { cause: Signal<string>; text: string }) {
  if (cause.value === '') return null;
  return (
    <div class="notice" data-severity="warn" role="status">
      <b>{text}</b>
      <button type="button" onClick={() => (cause.value = '')}>
        {t('Close')}
      </button>
    </div>
  );
}

/** The problem banner above each page. The overview page shows the details instead. */
function ProblemNotice({ isLive }: { isLive: boolean }) {
  if (isRemoved.value)
    return (
      <div class="notice" data-severity="warn" role="status">
        <b>{t('This member was removed from the cluster, so this page no longer updates.')}</b>
        <OtherDashboards />
      </div>
    );
  if (startup.value !== undefined)
    return (
      <div class="notice" data-severity={startup.value.waitsFor === 'quorum' ? 'bad' : 'warn'} role="alert">
        <b>{t('This member is starting.')}</b>
        <span>{waitText(startup.value)}</span>
        <OtherDashboards />
      </div>
    );
  if (connectionLoss.value !== undefined) {
    const { sinceMs, reason } = connectionLoss.value;
    return (
      <div class="notice" data-severity="bad" role="alert">
        <b>{t('This member has not responded since {time}.', { time: clock(sinceMs / 1000) })}</b>
        <span>{reason === '' ? t('The data shown is out of date. Retrying.') : reason}</span>
        <OtherDashboards />
      </div>
    );
  }
  const found = verdict.value;
  if (isLive || found === undefined || found.severity === 'ok') return null;
  return (
    <div class="notice" data-severity={found.severity} role="status">
      <b>{found.title}</b>
      <a href={linkTo('live')}>{t('What to do')}</a>
    </div>
  );
}

function waitText(found: Startup): string {
  switch (found.waitsFor) {
    case 'data':
      return t('It is opening its data or looking for its cluster. Its log has the details.');
    case 'quorum':
      return t(
        'It is waiting for a quorum of {quorum} of {voters} members, but has only {reached}. Start the others, or check the network.',
        found,
      );
    case 'election':
      return t('It is waiting for a leader.');
    case 'leader':
      return t('It is catching up with the leader.');
  }
}

/** Links only: the user decides to go there, and logs in again, because a login stays with its origin. */
function OtherDashboards() {
  const { members = [], seenFrom } = cluster.value ?? {};
  const others = members.filter((member) => member.id !== seenFrom && dashboardUrlOf(member) !== undefined);
  if (others.length === 0) return null;
  return (
    <span class="others">
      {t('Open the dashboard of another member:')}
      {others.map((member) => (
        <MemberLink key={member.id} member={member} hash={linkTo(route.value.page)} />
      ))}
    </span>
  );
}
