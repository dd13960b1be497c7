/**
 * Unsaved editor text. A draft survives navigation and a new login. It records the version that it is based on, and is
 * saved only over that version.
 */
import type { Version } from './store';

export interface Draft {
  readonly text: string;
  readonly version: Version | undefined;
}

/** Drafts by key. The draft of a new key is stored under `newKeyDraft`. */
export const drafts = new Map<string, Draft>();
export const newKeyDraft = '';

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});
