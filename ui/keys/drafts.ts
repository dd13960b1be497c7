/**
 * Unsaved editor text. A draft survives navigation and a new login. It records the version that it is based on, and is
 * saved only over that version.
 */
import type { KeyWriter } from './key-writer';
import type { Merge } from './merge';
import type { Version } from './store';

/** All the state of an editor, so that it reopens as it was left. */
export interface Draft {
  /** The name of a new key. */
  readonly name: string;
  readonly text: string;
  readonly version: Version | undefined;
  readonly writer: KeyWriter;
  /** What someone else did meanwhile: the version that they saved, or a deletion. The next save overwrites it. */
  readonly theirs?: Version | 'deleted' | undefined;
  readonly merging?: Merging | undefined;
  /** The user's text from before they switched to the other version. */
  readonly earlier?: string;
  /** True if the user wants to replace JSON with other text. */
  readonly isPlain?: boolean;
}

export interface Merging {
  readonly merge: Merge;
  /** The user's text from before the merge. */
  readonly typed: string;
  /** For each conflict that the user has resolved, whether the other writer's side was chosen. */
  readonly choices: ReadonlyMap<string, boolean>;
}

export const isUnresolved = (merging: Merging | undefined): boolean =>
  merging?.merge.conflicts.some(({ name }) => !merging.choices.has(name)) === true;

export const mergedText = ({ merge, choices }: Merging): string =>
  merge.text(new Set([...choices.keys()].filter((name) => choices.get(name))));

/** Drafts by key. The draft of a new key is stored under `newKeyDraft`. */
export const drafts = new Map<string, Draft>();
export const newKeyDraft = '';

addEventListener('beforeunload', (event) => {
  if (drafts.size > 0) event.preventDefault();
});
