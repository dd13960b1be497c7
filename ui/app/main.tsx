import { effect } from '@preact/signals';
import { options, render } from 'preact';
import 'uplot/dist/uPlot.min.css';
import '../style/index.css';
import { visibleText } from '../../src/base/text/visible-text';
import { cluster, connectionLoss, isPaused, startPolling } from '../api/cluster';
import { ConfirmationDialog } from '../components/confirmation';
import { clock } from '../components/format';
import { dashboardUrlOf, MemberLink } from '../components/member-link';
import { status, verdict } from '../live/facts';
import { Overlay } from './command-palette';
import { keepFocus } from './focus';
import { onKeyDown } from './keyboard';
import { Login } from './login';
import { pages } from './pages';
import { linkTo, route } from './route';
import { mustLogIn, reloadCause, wantsLogin } from './session';
import { Sidebar } from './sidebar';
import { loadTranslations, t } from './texts';
import { IfAvailable } from './unavailable';

function App() {
  // Keep the page mounted behind the login form, so that an expired login does not discard unsaved text.
  const isAsked = mustLogIn.value || wantsLogin.value;
  if (isAsked && cluster.value === undefined) return <Login />;
  const page = pages.find(({ id }) => id === route.value.page) ?? pages[0];
  return (
    <>
      <a class="skip" href={location.hash || '#/live'} onClick={() => document.querySelector('main')?.focus()}>
        {t('Skip to content')}
      </a>
      <div class="side" inert={isAsked}>
        <Sidebar />
      </div>
      <main tabIndex={-1} inert={isAsked} data-old={connectionLoss.value !== undefined}>
        <ReloadNotice />
        <Notice isLive={page?.id === 'live'} />
        {page !== undefined && (
          <IfAvailable page={page}>
            <page.Content />
          </IfAvailable>
        )}
      </main>
      <Overlay />
      <ConfirmationDialog />
      {isAsked && <Login />}
    </>
  );
}

function ReloadNotice() {
  if (reloadCause.value === '') return null;
  return (
    <div class="notice" data-severity="warn" role="status">
      <b>{t('You have lost a permission, so this tab was cleared.')}</b>
      <button type="button" onClick={() => (reloadCause.value = '')}>
        {t('Close')}
      </button>
    </div>
  );
}

/** The problem banner above each page. The overview page shows the details instead. */
function Notice({ isLive }: { isLive: boolean }) {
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

effect(() => {
  document.title = isPaused.value ? 'Quorate' : `${visibleText(status.value?.short ?? '…')} · Quorate`;
});
addEventListener('keydown', onKeyDown);
keepFocus();
escapeRenderedText();
void loadTranslations().then(() => render(<App />, document.body));
void startPolling();

/** Escapes control characters in rendered text, except for line breaks and tabs, which are harmless in HTML. */
function visibleChildren(children: unknown): unknown {
  if (typeof children === 'string') return children.replace(/[^ -~\t\r\n]+/g, visibleText);
  return Array.isArray(children) ? children.map(visibleChildren) : children;
}

function escapeRenderedText(): void {
  const { vnode: next } = options;
  options.vnode = (vnode) => {
    const props: { children?: unknown } = vnode.props;
    if (vnode.type !== 'textarea' && props?.children !== undefined) props.children = visibleChildren(props.children);
    next?.(vnode);
  };
}
