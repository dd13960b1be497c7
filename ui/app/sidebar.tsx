/** The sidebar: cluster status, navigation and the current user. */
import { useEffect, useRef } from 'preact/hooks';
import { cluster, connectionLoss, isRemoved, ownMember } from '../api/cluster';
import { nameOf } from '../api/membership';
import { status } from '../live/facts';
import { overlay } from './command-palette';
import { Logo } from './logo';
import { pages } from './pages';
import { changeTheme } from './preferences';
import { linkTo, returnTo, route } from './route';
import { askForLogin, logOut, token } from './session';
import { language, loadTranslations, t } from './texts';

/** On a phone, the links scroll sideways. */
function centerCurrent(nav: HTMLElement | null): void {
  const [bar, link] = [nav, nav?.querySelector('[aria-current]')].map((each) => each?.getBoundingClientRect());
  if (bar && link) nav?.scrollBy(link.x + link.width / 2 - (bar.x + bar.width / 2), 0);
}

/** In this tab, a link opens its page as it was left. Another tab starts afresh. */
function follow(event: MouseEvent, page: string): void {
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  returnTo(page);
}

export function Sidebar() {
  const { user = '', login } = cluster.value?.access ?? {};
  const nav = useRef<HTMLElement>(null);
  useEffect(() => {
    const center = () => centerCurrent(nav.current);
    center();
    addEventListener('resize', center);
    return () => removeEventListener('resize', center);
  }, [route.value.page]);
  return (
    <>
      <a class="brand" href={linkTo('live')}>
        <Logo size={24} />
        <span>
          Quorate
          <small data-severity={status.value?.severity}>{status.value?.short ?? t('waiting')}</small>
        </span>
      </a>
      <button
        type="button"
        class="find"
        onClick={() => {
          overlay.value = 'find';
        }}
      >
        {t('Find')} <kbd>Ctrl K</kbd>
      </button>
      <nav ref={nav} aria-label={t('Pages')}>
        {pages.map(({ id, name, count }) => (
          <a
            key={id}
            href={linkTo(id)}
            onClick={(event) => follow(event, id)}
            aria-current={route.value.page === id ? 'page' : undefined}
          >
            {name()} <span>{count?.()}</span>
          </a>
        ))}
      </nav>
      <div class="foot">
        <span title={ownMember.value?.name} hidden={ownMember.value === undefined || isRemoved.value}>
          {t(connectionLoss.value === undefined ? 'Connected to {name}' : 'Reconnecting to {name}', {
            name: ownMember.value ? nameOf(ownMember.value) : '–',
          })}
          {user !== '' && `, ${user}`}
        </span>
        <div>
          <button type="button" onClick={changeTheme}>
            {t('Toggle theme')}
          </button>
          <button
            type="button"
            onClick={() => {
              overlay.value = 'shortcuts';
            }}
          >
            {t('Shortcuts')}
          </button>
        </div>
        <div>
          <button
            type="button"
            lang={language.value === 'zh' ? 'en' : 'zh'}
            onClick={() => {
              language.value = language.value === 'zh' ? 'en' : 'zh';
              void loadTranslations();
            }}
          >
            {language.value === 'zh' ? 'English' : '中文'}
          </button>
          {login === 'certificate' && (
            <button type="button" onClick={askForLogin}>
              {t('Switch user')}
            </button>
          )}
          {token.value !== '' && (
            <button type="button" onClick={logOut}>
              {t('Log out')}
            </button>
          )}
        </div>
      </div>
    </>
  );
}
