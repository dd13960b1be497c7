/** The current route: the part of the URL after `#/`. Hash routing works under any path and needs no server support. */
import { signal } from '@preact/signals';

export interface Route {
  readonly page: string;
  /** The page's parameter, such as the open key. */
  readonly param: string;
}

export const route = signal(parseRoute(location.hash));
addEventListener('hashchange', () => {
  route.value = parseRoute(location.hash);
});

export const linkTo = (page: string, param = ''): string =>
  param === '' ? `#/${page}` : `#/${page}/${encodeURIComponent(param)}`;

export function navigate(page: string, param = ''): void {
  location.hash = linkTo(page, param);
}

function parseRoute(hash: string): Route {
  const [, page = 'live', param = ''] = /^#\/([a-z]+)(?:\/(.*))?$/.exec(hash) ?? [];
  try {
    return { page, param: decodeURIComponent(param) };
  } catch {
    return { page, param: '' };
  }
}
