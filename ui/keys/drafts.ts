/**
 * Text that somebody has typed and not saved. It outlives the editor: another page, another key or a new login do not
 * lose it. The version is that which the text was made from, and it is only saved over that one.
 */
import type { Version } from './store';

export interface Draft {
  readonly text: string;
  readonly version: Version | undefined;
}

/** By key. A new key has none yet. */
export const drafts = new Map<string, Draft>();
export const ofNewKey = '';

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});
