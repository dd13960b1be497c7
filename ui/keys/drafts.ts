/**
 * Unsaved editor text. A draft survives navigation and a new login. It records the version that it is based on, and is
 * saved only over that version.
 */
import { type Signal, signal } from '@preact/signals';
import type { KeyWriter } from './key-writer';
import type { Merge } from './merge';
import type { Version } from './store';
import type { Typing } from './typing';

/** All the state of an editor, so that it reopens as it was left. */
export interface Draft {
  /** The name of a new key. */
  readonly name: string;
  readonly text: string;
  readonly typing: Typing;
  /** The key whose stored value the text began as. Undefined if the user has typed all of it. */
  readonly source: string | undefined;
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
  /** The version that `typed` is based on. */
  readonly base: Version;
  /** For each conflict that the user has resolved, whether the other writer's side was chosen. */
  readonly choices: ReadonlyMap<string, boolean>;
}

export const isUnresolved = (merging: Merging | undefined): boolean =>
  merging?.merge.conflicts.some(({ name }) => !merging.choices.has(name)) === true;

export const mergedText = ({ merge, choices }: Merging): string =>
  merge.text(new Set([...choices.keys()].filter((name) => choices.get(name))));

/** Drafts by key. The draft of a new key is stored under `newKeyDraft`. */
export const drafts = signal<ReadonlyMap<string, Draft>>(new Map());
export const newKeyDraft = '';

/** By key, what the user had typed into a value that they may no longer read. */
export const remnants = signal<ReadonlyMap<string, string>>(new Map());

export const draftOf = (id: string): Draft | undefined => drafts.peek().get(id);

export function keepDraft(id: string, draft: Draft): void {
  drafts.value = new Map(drafts.peek()).set(id, draft);
}

export function discard<T>(from: Signal<ReadonlyMap<string, T>>, id: string): void {
  from.value = new Map([...from.peek()].filter(([each]) => each !== id));
}

addEventListener('beforeunload', (event) => {
  if (drafts.value.size + remnants.value.size > 0) event.preventDefault();
});
