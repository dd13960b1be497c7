/** Which page is shown: the part of the address after `#/`. It works below any path, and the server needs to know nothing of it. */
import { signal } from '@preact/signals';

export interface Route {
  readonly page: string;
  /** For example the key that is open. */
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
