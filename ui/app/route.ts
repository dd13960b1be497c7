/** Which page is shown: the part of the address after `#/`. It works below any path, and the server needs to know nothing of it. */
import { signal } from '@preact/signals';

export interface Place {
  readonly page: string;
  /** For example the key that is open. */
  readonly about: string;
}

export const place = signal(placeIn(location.hash));
addEventListener('hashchange', () => {
  place.value = placeIn(location.hash);
});

export const linkTo = (page: string, about = ''): string =>
  about === '' ? `#/${page}` : `#/${page}/${encodeURIComponent(about)}`;

export function go(page: string, about = ''): void {
  location.hash = linkTo(page, about);
}

function placeIn(hash: string): Place {
  const [, page = 'live', about = ''] = /^#\/([a-z]+)(?:\/(.*))?$/.exec(hash) ?? [];
  try {
    return { page, about: decodeURIComponent(about) };
  } catch {
    return { page, about: '' };
  }
}
