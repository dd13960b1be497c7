/**
 * The current route: the part of the URL after `#/`, written `PAGE;OPTION/PARAM`. Hash routing works under any path and
 * needs no server support.
 */
import { effect, signal } from '@preact/signals';

export interface Route {
  readonly page: string;
  /** The page's parameter, such as the open key. */
  readonly param: string;
  /** What else the page needs after a reload, such as the revision at which a watch starts. */
  readonly option: string;
}

export const route = signal(parseRoute(location.hash));
addEventListener('hashchange', () => {
  route.value = parseRoute(location.hash);
});

export const linkTo = (page: string, param = '', option = ''): string =>
  `#/${page}${option && `;${encodeURIComponent(option)}`}${param && `/${encodeURIComponent(param)}`}`;

export function navigate(page: string, param = '', option = ''): void {
  location.hash = linkTo(page, param, option);
}

/** Changes what a page shows, without a step for Back and without closing a dialog. A page that was left stays left. */
export function replaceRoute(page: string, param: string, option = ''): void {
  if (parseRoute(location.hash).page !== page) return;
  history.replaceState(null, '', linkTo(page, param, option));
  route.value = { page, param, option };
}

const lastRoutes = new Map<string, Route>();
effect(() => void lastRoutes.set(route.value.page, route.value));

/** Opens a page as the user left it. */
export function returnTo(page: string): void {
  const last = lastRoutes.get(page);
  navigate(page, last?.param, last?.option);
}

function parseRoute(hash: string): Route {
  const [, page = 'live', option = '', param = ''] = /^#\/([a-z]+)(?:;([^/]*))?(?:\/(.*))?$/.exec(hash) ?? [];
  try {
    return { page, param: decodeURIComponent(param), option: decodeURIComponent(option) };
  } catch {
    return { page, param: '', option: '' };
  }
}
