import './session';
import { effect } from '@preact/signals';
import { options, render } from 'preact';
import 'uplot/dist/uPlot.min.css';
import '../style/index.css';
import { visibleText } from '../../src/base/text/visible-text';
import { connectionLoss, isPaused, startPolling } from '../api/cluster';
import { ConfirmationDialog } from '../components/confirmation';
import { keepDraftsAcrossLostPermission } from '../keys/draft-handover';
import { status } from '../live/facts';
import { Overlay } from './command-palette';
import { keepFocus } from './focus';
import { onKeyDown } from './keyboard';
import { Login } from './login';
import { Notices } from './notices';
import { pages } from './pages';
import { route } from './route';
import { mustLogIn, wantsLogin } from './session';
import { Sidebar } from './sidebar';
import { loadTranslations, t } from './texts';
import { IfAvailable } from './unavailable';

function App() {
  return (
    <>
      {/* The user may have been deleted, which looks like an expiry. A page keeps its state while it is not shown. */}
      {!mustLogIn.value && <Frame />}
      <Overlay />
      <ConfirmationDialog />
      {(mustLogIn.value || wantsLogin.value) && <Login />}
    </>
  );
}

function Frame() {
  const page = pages.find(({ id }) => id === route.value.page) ?? pages[0];
  return (
    <>
      <a class="skip" href={location.hash || '#/live'} onClick={() => document.querySelector('main')?.focus()}>
        {t('Skip to content')}
      </a>
      <div class="side">
        <Sidebar />
      </div>
      <main tabIndex={-1} data-old={connectionLoss.value !== undefined}>
        <Notices page={page} />
        {page !== undefined && (
          <IfAvailable page={page}>
            <page.Content />
          </IfAvailable>
        )}
      </main>
    </>
  );
}

effect(() => {
  document.title = isPaused.value ? 'Quorate' : `${visibleText(status.value?.short ?? '…')} · Quorate`;
});
addEventListener('keydown', onKeyDown);
keepFocus();
keepDraftsAcrossLostPermission();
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
