import { render } from 'preact';
import { useEffect } from 'preact/hooks';
import { visibleText } from '../../src/base/visible-text';
import { escapeRenderedText } from './visible';
import 'uplot/dist/uPlot.min.css';
import '../style/index.css';
import { cluster, follow, lost } from '../api/cluster';
import { clock } from '../components/format';
import { Question } from '../components/confirmation';
import { verdict } from '../live/facts';
import { Opened } from './command-palette';
import { keepFocus } from './focus';
import { onKeyDown } from './keyboard';
import { Login } from './login';
import { pages } from './pages';
import { linkTo, place } from './route';
import { mustLogIn, wantsLogin } from './session';
import { Side } from './sidebar';
import { t } from './texts';
import { IfAvailable } from './unavailable';

function App() {
  useEffect(() => {
    document.title = `${visibleText(verdict.value?.short ?? '…')} · Quorate`;
  });
  // A login that has expired must not cost anybody the text in an editor, so the page stays behind the question.
  const isAsked = mustLogIn.value || wantsLogin.value;
  if (isAsked && cluster.value === undefined) return <Login />;
  const page = pages.find(({ id }) => id === place.value.page) ?? pages[0];
  return (
    <>
      <a class="skip" href={location.hash || '#/live'} onClick={() => document.querySelector('main')?.focus()}>
        {t('Skip to the page')}
      </a>
      <div class="side" inert={isAsked}>
        <Side />
      </div>
      <main tabIndex={-1} inert={isAsked} data-old={lost.value !== undefined}>
        <Notice isLive={page?.id === 'live'} />
        {page !== undefined && (
          <IfAvailable page={page}>
            <page.Content />
          </IfAvailable>
        )}
      </main>
      <Opened />
      <Question />
      {isAsked && <Login />}
    </>
  );
}

/** What is wrong, above every page. The first one says it at length. */
function Notice({ isLive }: { isLive: boolean }) {
  if (lost.value !== undefined) {
    const { sinceMs, reason } = lost.value;
    return (
      <div class="notice" data-mood="bad" role="alert">
        <b>{t('This member has not answered since {time}.', { time: clock(sinceMs / 1000) })}</b>
        <span>{reason === '' ? t('All figures are from before. The page goes on asking.') : reason}</span>
      </div>
    );
  }
  const found = verdict.value;
  if (isLive || found === undefined || found.mood === 'ok') return null;
  return (
    <div class="notice" data-mood={found.mood} role="status">
      <b>{found.title}</b>
      <a href={linkTo('live')}>{t('What to do')}</a>
    </div>
  );
}

addEventListener('keydown', onKeyDown);
keepFocus();
escapeRenderedText();
render(<App />, document.body);
void follow();
